// Usage: node devices.cjs URL PREFIX VALID RETIRED
//
// Connects VALID devices with the defaults of MQTT.js, alternately with MQTT 3.1.1 and 5, and prints
// a line for each login. The RETIRED devices try again after each refusal.
const mqtt = require("mqtt");

const [url, prefix, valid, retired] = process.argv.slice(2);
for (let i = 0; i < valid; i++) {
  const username = prefix + i;
  mqtt
    .connect(url, { username, password: "secret", protocolVersion: 4 + (i % 2) })
    .on("connect", () => console.log("online", username))
    .on("error", (e) => console.log("error", username, e.message));
}
for (let i = 0; i < retired; i++) {
  const retries = { reconnectOnConnackError: true, reconnectPeriod: 1000 + (2000 * i) / retired };
  mqtt.connect(url, { username: "retired" + i, password: "old", ...retries }).on("error", () => {});
}
