// Packs two packages into a folder: this one, and the one with the programs for one kind of machine.
//
//   node pack.mjs BINARY FOLDER [PLATFORM-ARCH]
//
// `lookback-simulate` is taken from beside BINARY.
import { execSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const [binary, folder, machine = `${process.platform}-${process.arch}`] = process.argv.slice(2);
if (!binary || !folder) {
  console.error("usage: node pack.mjs BINARY FOLDER [PLATFORM-ARCH]");
  process.exit(2);
}
const here = dirname(fileURLToPath(import.meta.url));
const manifest = JSON.parse(readFileSync(join(here, "package.json"), "utf8"));
const { name, version, license } = manifest;
// Only a packed release depends on the programs: an installation from the folder must not ask a registry for them.
const MACHINES = ["darwin-arm64", "darwin-x64", "linux-arm64", "linux-x64", "win32-x64"];
const optionalDependencies = Object.fromEntries(MACHINES.map((it) => [`${name}-${it}`, version]));
const [os, cpu] = machine.split("-");
// `npm publish --provenance` requires the repository whose workflow publishes.
const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: path } = process.env;
const repository = server && path ? { type: "git", url: `git+${server}/${path}.git` } : undefined;

/**
 * Runs npm through a shell, since on Windows it is a batch file. The folder goes by the environment and needs no quoting.
 * @param {string} command
 * @param {string} cwd
 */
function npm(command, cwd) {
  execSync(`npm ${command}`, { cwd, stdio: "inherit", env: { ...process.env, npm_config_pack_destination: resolve(folder) } });
}

/**
 * @param {object} description The content of package.json.
 * @param {Record<string, string>} sources Where each file or folder of the package comes from.
 * @param {number} [mode] Their permissions.
 */
function pack(description, sources, mode) {
  const staged = mkdtempSync(join(tmpdir(), "lookback-"));
  try {
    for (const [file, source] of Object.entries(sources)) {
      cpSync(source, join(staged, file), { recursive: true, dereference: true });
      if (mode) chmodSync(join(staged, file), mode);
    }
    writeFileSync(join(staged, "package.json"), JSON.stringify({ ...description, repository }, null, 2));
    npm("pack", staged);
  } finally {
    rmSync(staged, { recursive: true });
  }
}

const simulation = join(dirname(binary), "lookback-simulate");
const programs = os === "win32" ? { "lookback.exe": binary } : { lookback: binary, "lookback-simulate": simulation };
const description = `The command lookback for ${machine}`;
mkdirSync(folder, { recursive: true });
npm("run build", here);
pack({ name: `${name}-${machine}`, version, description, license, os: [os], cpu: [cpu] }, programs, 0o755);
pack({ ...manifest, scripts: undefined, optionalDependencies }, { dist: join(here, "dist"), "README.md": join(here, "README.md") });
