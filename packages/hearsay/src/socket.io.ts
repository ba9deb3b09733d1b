/** The entry point `hearsay/socket.io`: an adapter for Socket.IO. It needs the package `socket.io-adapter`, which Socket.IO installs. */
export { type AdapterOptions, createAdapter } from "@hearsay/features/socket-io/node/adapter";
