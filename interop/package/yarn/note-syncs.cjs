// Appends the inode of each file that `fs.fsync` syncs to the file `synced`.
const fs = require("node:fs");

const { fsync } = fs;
fs.fsync = (fd, done) => {
  fs.appendFileSync("synced", `${fs.fstatSync(fd).ino}\n`);
  fsync(fd, done);
};
require("node:module").syncBuiltinESMExports();
