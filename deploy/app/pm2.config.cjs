// Three workers of app.mjs on each host. docs/production/container-platforms.md has the commands.
module.exports = {
  apps: [
    {
      name: "web",
      script: "app.mjs",
      cwd: __dirname,
      exec_mode: "cluster",
      instances: 3,
      // An old worker stops only when its successor is ready, which can take over PM2's default of 3 s.
      wait_ready: true,
      listen_timeout: 60_000,
      // Open requests get 6 s of this time. PM2's default would leave them 0.48 s.
      kill_timeout: 10_000,
      merge_logs: true,
      env: { NODE_ENV: "production" },
    },
  ],
};
