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
      merge_logs: true,
      // The default kill_timeout leaves a request 480 ms, and its count can wait twice for a frozen member.
      env: { NODE_ENV: "production", COUNT_TIMEOUT_MS: "150" },
    },
  ],
};
