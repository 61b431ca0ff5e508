// SVG neither wraps nor clips text, so the map measures it.

import { printable } from "../format";

const ruler = document.createElement("canvas").getContext("2d");
let family = "";

/** textWidth measures a text in the page's font. font is a weight and a size, such as "600 14px". */
export function textWidth(text: string, font: string): number {
  if (!ruler) return text.length * 8;
  family ||= getComputedStyle(document.body).fontFamily;
  ruler.font = `${font} ${family}`;
  return ruler.measureText(text).width;
}

/** clip shortens a name in the middle, because host names and addresses differ at both ends. */
export function clip(name: string, font: string, width: number): string {
  const letters = Array.from(printable(name));
  let text = letters.join("");
  for (let keep = Math.min(letters.length - 1, 40); keep > 2; keep--) {
    if (textWidth(text, font) <= width) break;
    const tail = Math.floor(keep / 2);
    text = `${letters.slice(0, keep - tail).join("")}…${letters.slice(-tail).join("")}`;
  }
  return text;
}
