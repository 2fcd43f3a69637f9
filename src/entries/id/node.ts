/**
 * The gpid (global process id) of the running process. Needs Node.js; the other gpid functions are in `quorate/id` and
 * run anywhere.
 *
 * @module id/node
 */
export { localGpid, type LocalGpidOptions } from '../../id/node.ts';
