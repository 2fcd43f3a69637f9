/** The lines that an example says it prints: its comments that begin with `=>`. */
export function promisedLines(code: string): string[] {
  return Array.from(code.matchAll(/\/\/ => (.*)$/gm), ([, line]) => line!);
}

/** The lines of an output. A line that fits its promise, in which `…` stands for any text, becomes that promise. */
export function printedLines(stdout: string, promised: readonly string[]): string[] {
  return stdout
    .trimEnd()
    .split('\n')
    .map((line, at) => (at < promised.length && patternOf(promised[at]!).test(line) ? promised[at]! : line));
}

function patternOf(promise: string): RegExp {
  return new RegExp(`^${promise.replace(/[^\w\s…]/g, '\\$&').replaceAll('…', '.*')}$`);
}
