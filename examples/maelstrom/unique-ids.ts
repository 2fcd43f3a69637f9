/** The unique-ids workload. An id is a process id plus a counter, so the nodes never talk to each other. */
import { messageIds } from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { runNode } from './node.ts';

// The nodes share a machine and listen on no port: the start time and the pid tell them apart.
const ids = messageIds(localGpid({ ip: '127.0.0.1', port: 0 }));

runNode(() => ({ generate: () => ({ id: ids.next() }) }));
