// Compiles the package. "npm install FOLDER" runs this without installing the folder's devDependencies.
import { execSync, spawnSync } from "node:child_process";

const hasCompiler = spawnSync("tsc --version", { shell: true }).status === 0;
execSync(hasCompiler ? "tsc" : "npm exec --yes --package=typescript@5 -- tsc", { stdio: "inherit" });
