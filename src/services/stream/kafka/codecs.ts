/** The compression codecs that kafkajs lacks. It includes only gzip. */
import { promisify } from 'node:util';
import { zstdCompress, zstdDecompress } from 'node:zlib';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { exportsOf, missingPackageError } from '../../../core/optional-package.ts';
import { reasonOf } from '../../../core/reason.ts';

/** The codecs in the order of their numbers in Kafka's protocol. */
export const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

/** The most that a batch may decompress to. By default a broker accepts no request above 100 MiB. */
export const MAX_BATCH_BYTES = 128 * 2 ** 20;

/** Java clients and brokers write snappy in blocks, after this signature and two 32-bit version numbers. */
const JAVA_SNAPPY = Buffer.from('\x82SNAPPY\0', 'latin1');
const JAVA_SNAPPY_HEADER_BYTES = 16;

interface Algorithm {
  compress(bytes: Buffer): Promise<Buffer>;
  /** Returns `null` if the result would exceed `MAX_BATCH_BYTES`. */
  decompress(bytes: Buffer): Promise<Buffer | null>;
}

/** An entry of `CompressionCodecs`. Only ours have `load`. */
interface Codec {
  readonly load?: () => Promise<unknown>;
  compress(encoder: { readonly buffer: Buffer }): Promise<Buffer>;
  decompress(bytes: Buffer): Promise<Buffer>;
}

let registry: Promise<Record<number, () => Codec>> | undefined;

/**
 * Fills the gaps in the `CompressionCodecs` of kafkajs, the only place where it looks for a codec. The program's own
 * codecs stay. A codec's package loads with the first batch that needs it.
 *
 * @param forWriting - the number of a codec whose package loads now, so that an append fails before it sends anything
 * @throws QuorateError with code `missing-package`
 */
export async function addCodecs(forWriting = 0): Promise<void> {
  const codecs = await (registry ??= loadRegistry());
  for (const [name, load] of Object.entries({ snappy: loadSnappy, lz4: loadLz4, zstd: loadZstd })) {
    const number = CODEC_NAMES.indexOf(name);
    try {
      codecs[number]!(); // a placeholder throws
    } catch {
      const codec = createCodec(name, load);
      codecs[number] = () => codec;
    }
  }
  await codecs[forWriting]?.().load?.();
}

function createCodec(name: string, loadAlgorithm: () => Promise<Algorithm>): Codec {
  let algorithm: Algorithm | undefined;
  const load = async (): Promise<Algorithm> => (algorithm ??= await loadAlgorithm());
  return {
    load,
    compress: async ({ buffer }) => (await load()).compress(buffer),
    async decompress(bytes) {
      const batch = `a batch of Kafka records that is compressed with ${name}`;
      const remedy = 'seek past it, or trim the stream';
      try {
        const result = await (await load()).decompress(bytes);
        if (result !== null && result.length <= MAX_BATCH_BYTES) return result;
      } catch (cause) {
        if (isQuorateError(cause)) throw cause;
        throw new QuorateError('invalid-input', `${batch} is damaged: ${reasonOf(cause)}; ${remedy}`, { cause });
      }
      throw new QuorateError('too-large', `${batch} expands to more than ${MAX_BATCH_BYTES / 2 ** 20} MiB; ${remedy}`);
    },
  };
}

async function loadRegistry(): Promise<Record<number, () => Codec>> {
  try {
    // Node.js does not find every named export of this CommonJS module.
    return (await import('kafkajs')).default.CompressionCodecs;
  } catch (cause) {
    throw missingPackageError('kafkajs', 'a stream on Kafka', cause);
  }
}

async function loadZstd(): Promise<Algorithm> {
  return {
    compress: promisify(zstdCompress),
    decompress: (bytes) =>
      promisify(zstdDecompress)(bytes, { maxOutputLength: MAX_BATCH_BYTES }).catch((error: unknown) => {
        if ((error as NodeJS.ErrnoException).code !== 'ERR_BUFFER_TOO_LARGE') throw error;
        return null;
      }),
  };
}

/** The library takes no limit, but the format expands at most 255 times. */
async function loadLz4(): Promise<Algorithm> {
  try {
    const { compressFrame, decompressFrame } = exportsOf(await import('lz4-napi'));
    return { compress: compressFrame, decompress: decompressFrame };
  } catch (cause) {
    throw missingPackageError('lz4-napi', 'a Kafka topic that is compressed with lz4', cause);
  }
}

/** Writes a single block without Java's framing, as librdkafka does. Brokers and clients read both forms. */
async function loadSnappy(): Promise<Algorithm> {
  try {
    const { compress, uncompress } = exportsOf(await import('snappy'));
    return {
      compress,
      async decompress(bytes) {
        const blocks = splitSnappyBlocks(bytes);
        if (blocks.reduce((sum, block) => sum + declaredLengthOf(block), 0) > MAX_BATCH_BYTES) return null;
        return Buffer.concat(await Promise.all(blocks.map((block) => uncompress(block) as Promise<Buffer>)));
      },
    };
  } catch (cause) {
    throw missingPackageError('snappy', 'a Kafka topic that is compressed with snappy', cause);
  }
}

/** In Java's framing, each block follows its length. */
function splitSnappyBlocks(bytes: Buffer): Buffer[] {
  if (!bytes.subarray(0, JAVA_SNAPPY.length).equals(JAVA_SNAPPY)) return [bytes];
  const blocks = [];
  for (let at = JAVA_SNAPPY_HEADER_BYTES; at < bytes.length;) {
    const end = at + 4 + bytes.readUInt32BE(at);
    blocks.push(bytes.subarray(at + 4, end));
    at = end;
  }
  return blocks;
}

/** A snappy block starts with its decompressed length, as a varint of up to five bytes. */
function declaredLengthOf(block: Buffer): number {
  const size = block.subarray(0, 5).findIndex((byte) => byte < 0x80) + 1;
  return block.subarray(0, size).reduceRight((length, byte) => length * 0x80 + (byte & 0x7f), 0);
}
