import { openStreams, type OpenStreamsOptions } from '../../../../src/entries/stream/node.js';

/** A member in a process of its own, which says when a snapshot is durable, and ends with its parent. */
const { member } = await openStreams({ ...(JSON.parse(process.argv[2]!) as OpenStreamsOptions), onError() {} });
member.node.on('snapshot', () => process.stdout.write('snapshot\n'));
process.stdin.on('end', () => process.exit()).resume();
