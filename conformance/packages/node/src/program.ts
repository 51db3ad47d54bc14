import { existsSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";

/** The path of the command `lookback`: that of the package for this machine, else whatever the PATH has. */
export function program(): string {
  const name = process.platform === "win32" ? "lookback.exe" : "lookback";
  try {
    const manifest = require.resolve(`lookback-dynamodb-${process.platform}-${process.arch}/package.json`);
    const path = join(dirname(manifest), name);
    if (existsSync(path)) return path;
  } catch {
    // No package for this machine was installed.
  }
  // npm puts this package's own script of that name first.
  const paths = (process.env.PATH ?? "").split(delimiter).flatMap((folder) => (folder ? [join(folder, name)] : []));
  return paths.find((path) => existsSync(path) && !realpathSync(path).endsWith(".js")) ?? name;
}
