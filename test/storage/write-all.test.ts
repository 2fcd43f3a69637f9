import { expect, it } from 'vitest';
import { writeAll, type WriteSome } from '../../src/storage/file/write-all.ts';
import { systemError } from './faulty-layer.ts';

/** A mock file whose nth write accepts at most `portions[n]` bytes. Further writes fail with ENOSPC. */
function slowFile(...portions: readonly number[]): { write: WriteSome; content: Buffer } {
  const content = Buffer.alloc(10);
  let call = 0;
  const write: WriteSome = (source, position, done) => {
    const portion = portions[call++];
    if (portion === undefined) return done(systemError('ENOSPC'), 0);
    const written = source.subarray(0, portion);
    content.set(written, position);
    done(null, written.length);
  };
  return { write, content };
}

const source = Uint8Array.of(1, 2, 3, 4, 5, 6, 7);

it('`writeAll` writes the remaining bytes after a short write', async () => {
  const { write, content } = slowFile(3, 1, 99);
  await writeAll(write, source, 2);
  expect([...content]).toEqual([0, 0, 1, 2, 3, 4, 5, 6, 7, 0]);
});

it('`writeAll` rejects if the write that follows a short write fails', async () => {
  const { write, content } = slowFile(3);
  await expect(writeAll(write, source, 0)).rejects.toMatchObject({ code: 'ENOSPC' });
  expect([...content.subarray(0, 4)]).toEqual([1, 2, 3, 0]);
});

it('`writeAll` fails with EIO instead of looping when a write makes no progress', async () => {
  const { write } = slowFile(3, 0, 99);
  await expect(writeAll(write, source, 5)).rejects.toMatchObject({
    code: 'EIO',
    message: 'EIO: a write of 4 bytes at 8 wrote none',
  });
});

it('`writeAll` succeeds for an empty buffer', async () => {
  await expect(writeAll(slowFile(0).write, new Uint8Array(), 0)).resolves.toBeUndefined();
});
