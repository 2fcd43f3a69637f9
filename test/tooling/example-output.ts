import { expect } from 'vitest';
import { withServers } from './example-servers.js';
import type { UserProject } from './user-project.js';

/**
 * Runs a program from the docs, with free ports and private servers. If it has `=>` comments, they must match its
 * entire output.
 */
export async function expectOutput(project: UserProject, code: string): Promise<void> {
  const { stdout, stderr } = await withServers(code, (text, env) => project.run(text, env));
  const promised = promisedLines(code);
  if (promised.length > 0)
    expect({ lines: printedLines(stdout, promised), stderr }).toEqual({ lines: promised, stderr: '' });
}

/** Returns an example's expected output: the text of its `// =>` comments. */
export function promisedLines(code: string): string[] {
  return Array.from(code.matchAll(/\/\/ => (.*)$/gm), ([, line]) => line!);
}

/**
 * Splits the output into lines. A line that matches its expected line (where `…` is a wildcard) is replaced by that
 * expected line, so that they compare equal.
 */
export function printedLines(stdout: string, promised: readonly string[]): string[] {
  return stdout
    .trimEnd()
    .split('\n')
    .map((line, at) => (at < promised.length && patternOf(promised[at]!).test(line) ? promised[at]! : line));
}

function patternOf(promise: string): RegExp {
  return new RegExp(`^${promise.replace(/[^\w\s…]/g, '\\$&').replaceAll('…', '.*')}$`);
}
