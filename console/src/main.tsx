import { render } from "preact";
import { startLive } from "./api/live";
import { App } from "./app";
import "./styles/base.css";
import "./styles/shell.css";
import "./styles/parts.css";
import "./styles/table.css";
import "./styles/map.css";
import "./styles/overview.css";

startLive();
render(<App />, document.body);
