import { registerHooks } from 'node:module';
import { zstdCompressSync } from 'node:zlib';
import kafkajs from 'kafkajs';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { addCodecs, MAX_BATCH_BYTES } from '../../../../src/services/stream/kafka/codecs.ts';

interface Codec {
  compress(encoder: { buffer: Buffer }): Promise<Buffer>;
  decompress(bytes: Buffer): Promise<Buffer>;
}

const NUMBERS = { snappy: 2, lz4: 3, zstd: 4 };
const NAMES = Object.keys(NUMBERS) as (keyof typeof NUMBERS)[];
const TEXT = Buffer.from('order placed; '.repeat(10_000));
const registry = kafkajs.CompressionCodecs as Record<number, () => unknown>;

// Each test starts with placeholders that throw, as in a new process.
beforeEach(() => {
  const before = { ...registry };
  for (const number of Object.values(NUMBERS)) registry[number] = () => expect.unreachable('not implemented');
  return () => void Object.assign(registry, before);
});

async function codecOf(name: keyof typeof NUMBERS): Promise<Codec> {
  await addCodecs();
  return registry[NUMBERS[name]]!() as Codec;
}

/** Snappy blocks as Java's stream writes them: a signature, two versions, and each block after its length. */
function frameLikeJava(...blocks: Buffer[]): Buffer {
  const lengthOf = ({ length }: Buffer) => Buffer.from(length.toString(16).padStart(8, '0'), 'hex');
  const header = Buffer.from('82534e4150505900' + '00000001' + '00000001', 'hex');
  return Buffer.concat([header, ...blocks.flatMap((block) => [lengthOf(block), block])]);
}

describe('the Kafka codec', () => {
  it.each(NAMES)('%s restores what it has compressed', async (name) => {
    const codec = await codecOf(name);
    const compressed = await codec.compress({ buffer: TEXT });
    expect(compressed.length).toBeLessThan(TEXT.length / 10);
    expect((await codec.decompress(compressed)).equals(TEXT)).toBe(true);
  });

  it("snappy reads several blocks in Java's framing", async () => {
    const framed = frameLikeJava(compressSync(TEXT.subarray(0, 32_768)), compressSync(TEXT.subarray(32_768)));
    expect((await (await codecOf('snappy')).decompress(framed)).equals(TEXT)).toBe(true);
  });

  it('lz4 writes independent blocks, since Kafka reads no others', async () => {
    const frame = await (await codecOf('lz4')).compress({ buffer: TEXT });
    expect(frame[4]! & 0x20).toBe(0x20);
  });

  it.each(NAMES)('%s rejects a damaged batch with `invalid-input`', async (name) => {
    await expect((await codecOf(name)).decompress(Buffer.from('not compressed'))).rejects.toMatchObject({
      code: 'invalid-input',
      message: expect.stringContaining(`${name} is damaged`),
    });
  });

  it.each([
    ['snappy', () => frameLikeJava(...Array<Buffer>(129).fill(compressSync(Buffer.alloc(MAX_BATCH_BYTES / 128))))],
    ['lz4', () => compressFrameSync(Buffer.alloc(MAX_BATCH_BYTES + 1))],
    ['zstd', () => zstdCompressSync(Buffer.alloc(MAX_BATCH_BYTES + 1))],
  ] as const)('%s rejects a batch that expands beyond the limit with `too-large`', async (name, compress) => {
    await expect((await codecOf(name)).decompress(compress())).rejects.toMatchObject({ code: 'too-large' });
  });

  it('of the program stays in place', async () => {
    const own = {};
    registry[NUMBERS.lz4] = () => own;
    expect(await codecOf('lz4')).toBe(own);
  });
});

describe.each([
  ['snappy', 'snappy'],
  ['lz4', 'lz4-napi'],
] as const)('without the package for %s', (name, dependency) => {
  const refusal = { code: 'missing-package', message: expect.stringContaining(`npm install ${dependency}`) };

  function uninstall(): void {
    const hooks = registerHooks({
      resolve(specifier, context, next) {
        if (specifier === dependency) throw new Error(`Cannot find package '${dependency}'`);
        return next(specifier, context);
      },
    });
    onTestFinished(() => hooks.deregister());
  }

  it('reading gives the install command', async () => {
    uninstall();
    await expect((await codecOf(name)).decompress(TEXT)).rejects.toMatchObject(refusal);
  });

  it('preparing to write gives the install command', async () => {
    uninstall();
    await expect(addCodecs(NUMBERS[name])).rejects.toMatchObject(refusal);
  });
});
