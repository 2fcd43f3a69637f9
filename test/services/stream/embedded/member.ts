import { openStreams, type OpenStreamsOptions } from '../../../../src/entries/stream/node.ts';

/** Runs a member as a child process. Prints a line when a snapshot is durable, and exits with its parent. */
const { member } = await openStreams({ ...(JSON.parse(process.argv[2]!) as OpenStreamsOptions), onError() {} });
member.node.on('snapshot', () => process.stdout.write('snapshot\n'));
process.stdin.on('end', () => process.exit()).resume();
