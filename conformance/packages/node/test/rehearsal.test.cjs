// `lookback rehearse` on a suite of several tests. SEEDS says how many seeds the correct one gets.
const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { dirname, join } = require("node:path");
const { after, test } = require("node:test");
const { program } = require("lookback-dynamodb");

const script = (name, path) => join(dirname(require.resolve(`${name}/package.json`)), path);
const RUNNERS = {
  Jest: ["rehearsed.jest.cjs", script("jest", "bin/jest.js"), "--testMatch", "**/rehearsed.jest.cjs"],
  Vitest: ["rehearsed.test.mjs", script("vitest", "vitest.mjs"), "run", "--testTimeout", "600000", "rehearsed.test"],
};
const folder = mkdtempSync(join(tmpdir(), "lookback-"));
const saved = join(folder, "found.json");
const unexpected = join(folder, "unexpected.json");
after(() => rmSync(folder, { recursive: true }));

for (const [name, [file, ...command]] of Object.entries(RUNNERS)) {
  function rehearse(options, variables) {
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...variables };
    const words = ["rehearse", ...options, "--", process.execPath, ...command];
    return spawnSync(program(), words, { cwd: __dirname, env, encoding: "utf8" });
  }

  test(`a correct suite passes in ${name}`, () => {
    const { status, stdout } = rehearse(["--seeds", process.env.SEEDS ?? "2", "--save", unexpected]);
    assert.equal(status, 0, stdout);
    assert.doesNotMatch(stdout, / 0 faults/);
  });

  test(`a fault in the second test is replayed there in ${name}`, () => {
    const faults = [{ test: `${file} > scan`, operation: "Scan", nth: 1, kind: "short_page" }];
    writeFileSync(saved, JSON.stringify({ version: 2, seed: 1, choices: [], faults }));
    const { status, stdout } = rehearse(["--replay", saved], { MISTAKE: "1" });
    assert.equal(status, 1, stdout);
    assert.ok(stdout.includes(`short page, in ${file} > scan`), stdout);
  });
}
