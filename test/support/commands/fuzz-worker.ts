import { minimise } from '../../stress/fuzz/minimise.ts';
import { fuzzBlock, type Block } from '../../stress/fuzz/run.ts';
import { targets } from '../../stress/fuzz/targets/index.ts';

/** A block of inputs of one decoder. */
export interface FuzzBlock extends Block {
  readonly decoder: string;
}

/** The result of a {@link FuzzBlock}. */
export interface FuzzBlockResult {
  readonly inputs: number;
  readonly rejected: number;
  /** The first finding, with its shrunk input in hex, or `null`. */
  readonly finding: { readonly input: string; readonly message: string } | null;
}

/** Exceeding this after a block indicates a leak or an unbounded allocation. */
const MAX_RESIDENT_BYTES = 1 << 30;

async function run(block: FuzzBlock): Promise<FuzzBlockResult> {
  const target = targets.get(block.decoder)!;
  const { inputs, rejected, finding } = await fuzzBlock(target, block);
  if (finding !== null) {
    const input = Buffer.from(await minimise(target, finding.input)).toString('hex');
    return { inputs, rejected, finding: { input, message: finding.message } };
  }
  const resident = process.memoryUsage.rss();
  if (resident <= MAX_RESIDENT_BYTES) return { inputs, rejected, finding: null };
  const message = `${resident} bytes are resident after the inputs ${block.first} to ${block.first + block.count - 1}`;
  return { inputs, rejected, finding: { input: '', message } };
}

Error.stackTraceLimit = 0; // most inputs throw, and the stack traces are never read
process.on('message', (block: FuzzBlock) => void run(block).then((result) => process.send?.(result)));
process.on('disconnect', () => process.exit());
