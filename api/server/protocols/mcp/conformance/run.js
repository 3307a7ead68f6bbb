// Runs the MCP conformance suite against a new node: npm ci && npm test -- PATH/TO/scaidrived
//
// The suite cannot send a token, and it calls tools by fixed names. A proxy on loopback adds the
// token and replaces those names with calls of real tools. Responses pass through unchanged.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

/** The other scenarios need prompts, resources, logging, sampling, sessions or binary content. */
const SCENARIOS = [
  "server-initialize",
  "ping",
  "tools-list",
  "tools-call-simple-text",
  "tools-call-error",
  "dns-rebinding-protection",
];
/** @type {Record<string, {name: string, arguments: object}>} */
const TOOLS = {
  test_simple_text: { name: "list_shares", arguments: {} },
  test_error_handling: { name: "get_file_info", arguments: { file_id: "fil_missing" } },
};

const binary = resolve(process.env.INIT_CWD ?? ".", process.argv[2] ?? "target/debug/scaidrived");
const home = mkdtempSync(join(tmpdir(), "scaidrive-mcp-"));
const data = ["--data-dir", join(home, "data")];
const upstream = { url: "", token: "" };

const proxy = createServer(async (incoming, outgoing) => {
  let body = await text(incoming);
  const message = body === "" ? {} : JSON.parse(body);
  if (message.method === "tools/call") {
    body = JSON.stringify({ ...message, params: TOOLS[message.params.name] ?? message.params });
  }
  const headers = {
    ...incoming.headers,
    authorization: `Bearer ${upstream.token}`,
    "content-length": Buffer.byteLength(body),
  };
  const forwarded = request(`${upstream.url}/mcp`, { method: incoming.method, headers });
  forwarded.on("response", (response) => {
    response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers));
  });
  forwarded.on("error", () => outgoing.destroy()).end(body);
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${proxy.address().port}`;

const ports = ["listen", "cluster-listen", "metrics-listen"].map((name) => `--${name}=127.0.0.1:0`);
const server = spawn(binary, [...data, ...ports, "--public-url", url, "--json"], {
  env: { ...process.env, SCAIDRIVE_LOG: "error" },
  stdio: ["ignore", "pipe", "inherit"],
});
const exited = once(server, "exit");
const failed = [];
try {
  const [ready] = await once(createInterface({ input: server.stdout }), "line");
  upstream.url = `http://${JSON.parse(ready).listen}`;
  const create = ["token", "--user", "user@example.com", "--create", ...data];
  upstream.token = execFileSync(binary, create, { encoding: "utf8" }).trim();
  for (const scenario of SCENARIOS) {
    const options = ["server", "--url", `${url}/mcp`, "--scenario", scenario];
    const suite = spawn("conformance", options, { cwd: home, stdio: "inherit" });
    const [code] = await once(suite, "exit");
    if (code !== 0) failed.push(scenario);
  }
} finally {
  server.kill("SIGKILL");
  await exited;
  proxy.close().closeAllConnections();
  rmSync(home, { recursive: true });
}
const passed = SCENARIOS.length - failed.length;
console.log(`\n${passed} of ${SCENARIOS.length} scenarios passed`, ...failed);
process.exitCode = failed.length === 0 ? 0 : 1;
