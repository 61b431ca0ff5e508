// The steps of test/console, which starts the brokers and then runs this file. They share one
// browser, and run in this order.

import { after } from "node:test";
import { browser } from "./step.js";
import "./map.js";
import "./overview.js";
import "./pages.js";
import "./topics.js";
import "./actions.js";
import "./history.js";
import "./outages.js";
import "./members.js";

after(() => browser.close());
