/** Default port of the lab. In a file of its own, because the help of commands needs it without the server. */
export const LAB_PORT = 7390;
