// The steps of test/console, which starts the brokers and then runs this file. They share one
// browser, and run in this order.

import { after } from "node:test";
import { browser } from "./step.js";
import "./map.js";
import "./overview.js";
import "./pages.js";
import "./topics.js";
// The history lists only 30 different actions in a minute, so its steps come before the actions.
import "./history.js";
import "./actions.js";
import "./outages.js";
import "./members.js";
import "./roles.js";
import "./failover.js";

after(() => browser.close());
