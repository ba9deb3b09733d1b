import { expect, test } from "vitest";
import { httpEndpoint } from "./address.ts";

const tokens = (httpToken = "", httpMetricsToken = "") => ({ httpToken, httpMetricsToken });

test("an error of the name resolution is kept: under systemd, an agent starts again after it", async () => {
  const cause = Object.assign(new Error("getaddrinfo EAI_AGAIN web"), { code: "EAI_AGAIN" });
  await expect(httpEndpoint("web", tokens(), () => Promise.reject(cause))).rejects.toMatchObject({
    message: '-http-addr: cannot resolve the host "web"',
    cause,
  });
});

test("accepts an IPv6 address with and without brackets", async () => {
  expect(await httpEndpoint("::1", tokens())).toEqual({ host: "::1", port: 7374 });
  expect(await httpEndpoint("[::1]:80", tokens())).toEqual({ host: "::1", port: 80 });
  expect(await httpEndpoint("[::1]", tokens())).toEqual({ host: "::1", port: 7374 });
  expect(await httpEndpoint("127.0.0.1", tokens())).toEqual({ host: "127.0.0.1", port: 7374 });
});

test("refuses a port above 65535, and a name with an address that other machines reach", async () => {
  const resolve = async () => ["127.0.0.1", "10.0.0.1"].map((address) => ({ address, family: 4 }));
  await expect(httpEndpoint("web:65536", tokens("x"), resolve)).rejects.toThrow(
    '-http-addr must be HOST:PORT, such as 127.0.0.1:7374, received "web:65536"',
  );
  await expect(httpEndpoint("web", tokens(), resolve)).rejects.toThrow("-http-addr: other machines can reach web");
  expect(await httpEndpoint("web:65535", tokens("x"), resolve)).toEqual({ host: "127.0.0.1", port: 65_535 });
});

test.each(["sesame\n", "open sesame", "sésame"])("refuses the token %j", async (token) => {
  await expect(httpEndpoint("127.0.0.1", tokens(token))).rejects.toThrow("-http-token must contain only");
});

test("the metrics token is checked, differs from the full token, and does not replace it", async () => {
  await expect(httpEndpoint("127.0.0.1", tokens("", "a b"))).rejects.toThrow("http_metrics_token must contain only");
  await expect(httpEndpoint("127.0.0.1", tokens("x", "x"))).rejects.toThrow("http_metrics_token must differ");
  await expect(httpEndpoint("0.0.0.0", tokens("", "x"))).rejects.toThrow("other machines can reach");
});
