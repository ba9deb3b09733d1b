import { fileURLToPath } from "node:url";

export default {
  cacheHandler: fileURLToPath(new URL("./cache-handler.js", import.meta.url)),
};
