import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { messageIds, parseMessageId } from 'quorate/id';
import { localGpid } from 'quorate/id/node';

it('two copies of the package share the message counter of a local gpid', async () => {
  const contents = "export * from './src/entries/id.ts'; export * from './src/entries/id/node.ts';";
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
  });
  const copy = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]!.text)}`);
  const options = { ip: '10.9.8.7', port: 4321, nonce: false };
  const generators = [
    messageIds(localGpid(options)),
    copy.messageIds(localGpid(options)),
    copy.messageIds(copy.localGpid(options)),
  ];
  expect(generators.map((ids) => parseMessageId(ids.next()).counter)).toEqual([1, 2, 3]);
});
