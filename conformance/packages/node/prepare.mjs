// Compiles the package when npm installs it from its folder. npm does not install the compiler for a folder that it links.
import { execSync } from "node:child_process";
import { createRequire } from "node:module";

// The settings of the surrounding installation, such as its prefix, are not meant for this one.
const isOfTheInstallation = (name) => /^npm_config_(prefix|local_prefix|global|install_links|save.*|omit)$/i.test(name);
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOfTheInstallation(name)));
const run = (command) => execSync(command, { env, stdio: "inherit" });
const require = createRequire(import.meta.url);

function compiler() {
  require.resolve("@types/node/package.json");
  return require.resolve("typescript/bin/tsc");
}

try {
  compiler();
} catch {
  run("npm install --include=dev --legacy-peer-deps --ignore-scripts --no-package-lock --no-audit --no-fund");
}
run(`"${process.execPath}" "${compiler()}"`);
