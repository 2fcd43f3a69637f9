import { resolve } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const imports = `import { defineService, method, rpcClient, type } from '${resolve('src/entries/rpc.js')}';`;

/** Source code that defines a service with `methods` methods and calls each. */
function program(methods: number): string {
  const each = (line: (i: number) => string): string => Array.from({ length: methods }, (_, i) => line(i)).join('\n');
  return `${imports}
    const big = defineService('big', {
      ${each((i) => `m${i}: method({ input: type<{ a${i}: string; b: number }>(), output: type<{ c${i}: number[] }>() }),`)}
    });
    const client = rpcClient({ transport: null!, servers: ['a'] }).service(big);
    ${each((i) => `void (client.m${i}({ a${i}: 'x', b: 1 }) satisfies Promise<{ c${i}: number[] }>);`)}
    // @ts-expect-error -- the input is checked
    void client.m0({ a0: 1, b: 1 });`;
}

it('the compiler checks each call of a contract with 300 methods', () => {
  const { config } = ts.readConfigFile('tsconfig.json', (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent({ ...config, include: [], files: ['x.ts'] }, ts.sys, resolve('.'));
  const host = ts.createCompilerHost(options);
  const name = resolve('test/traffic/rpc/contract-of-300-methods.ts');
  const { getSourceFile } = host;
  host.getSourceFile = (path, ...more) =>
    path === name ? ts.createSourceFile(path, program(300), ts.ScriptTarget.ES2022) : getSourceFile(path, ...more);
  const all = ts.createProgram([name], options, host);
  const found = all.getSemanticDiagnostics(all.getSourceFile(name));
  expect(found.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '))).toEqual([]);
});
