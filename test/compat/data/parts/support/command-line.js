// Runs the installed package's `quorate` CLI.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const main = fileURLToPath(new URL('dist/cli/main.js', import.meta.resolve('quorate/package.json')));

/** Returns CLI runners. `quorate` resolves with the exit code and output; `output` and `json` assert exit code 0. */
export function commandLine(env) {
  const quorate = (...args) =>
    new Promise((resolve) =>
      execFile(process.execPath, [main, ...args], { env }, (error, out, said) =>
        resolve({ code: error?.code ?? 0, out, said }),
      ),
    );
  async function output(...args) {
    const { code, out, said } = await quorate(...args);
    assert.equal(code, 0, `quorate ${args.join(' ')}: ${said}`);
    return out.trim();
  }
  const json = async (...args) => (await output(...args, '--json')).split('\n').map((line) => JSON.parse(line));
  return { quorate, output, json };
}
