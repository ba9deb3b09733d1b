// Four workers with PM2: pm2 start pm2.config.cjs
module.exports = {
  apps: [
    {
      name: "app",
      script: "app.mjs",
      cwd: __dirname,
      exec_mode: "cluster",
      instances: 4,
      wait_ready: true,
      kill_timeout: 10_000,
      merge_logs: true,
    },
  ],
};
