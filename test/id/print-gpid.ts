/** Prints the gpid of its process. */
import { formatGpid } from '../../src/entries/id.ts';
import { localGpid } from '../../src/entries/id/node.ts';

console.log(formatGpid(localGpid({ ip: '10.0.0.7', port: 4100, nonce: false })));
