import { defineConfig } from "vite";

export default defineConfig({
  // Relative URLs keep the console working behind a proxy that adds a path prefix.
  base: "./",
  build: {
    outDir: "../internal/web/console/dist",
    emptyOutDir: true,
    assetsInlineLimit: 0, // the content security policy allows no data: URL
    modulePreload: false,
    license: { fileName: "licenses.txt" },
  },
  // npm run dev serves the sources, and passes API requests to a broker on this machine.
  server: { proxy: { "/api": { target: process.env.HOPWIRE_HTTP ?? "http://127.0.0.1:8161" } } },
});
