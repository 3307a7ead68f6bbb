// Checks types, lints and formatting, and fails if any of them fails. The type check and ESLint
// share one TypeScript program, because building and checking it is most of the work of each.
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

import { ESLint } from 'eslint';
import ts from 'typescript';

/** These runs are too short for V8's inlining to repay its compile time. */
const NO_INLINING = '--no-turbo-inlining';

function createProgram() {
  const source = ts.readJsonConfigFile('tsconfig.json', ts.sys.readFile);
  const config = ts.parseJsonSourceFileConfigFileContent(source, ts.sys, process.cwd());
  return ts.createProgram({
    rootNames: config.fileNames,
    options: config.options,
    configFileParsingDiagnostics: ts.getConfigFileParsingDiagnostics(config),
  });
}

function checkTypes(program) {
  const diagnostics = ts.getPreEmitDiagnostics(program);
  process.stdout.write(ts.formatDiagnostics(diagnostics, ts.createCompilerHost({})));
  return diagnostics.length === 0;
}

async function checkLints(program) {
  const eslint = new ESLint({
    overrideConfig: {
      files: ['**/*.{ts,tsx}'],
      ignores: ['e2e/firefox/**'],
      languageOptions: { parserOptions: { projectService: false, programs: [program] } },
    },
  });
  const results = await eslint.lintFiles('.');
  const formatter = await eslint.loadFormatter();
  process.stdout.write(await formatter.format(results));
  return results.every((result) => result.messages.length === 0);
}

function checkFormatting() {
  const paths = ['src', 'e2e', '*.ts', '*.js'];
  const args = [NO_INLINING, 'node_modules/.bin/prettier', '--check', ...paths];
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status === 0;
}

setFlagsFromString(NO_INLINING);
const program = createProgram();
const passed = {
  types: checkTypes(program),
  lints: await checkLints(program),
  formatting: checkFormatting(),
};
for (const [name, hasPassed] of Object.entries(passed)) {
  process.stdout.write(`${name}: ${hasPassed ? 'passed' : 'FAILED'}\n`);
  if (!hasPassed) process.exitCode = 1;
}
