/**
 * The gpid of the running process. Needs Node; everything else about gpids runs anywhere and is in `quorate/id`.
 *
 * @module id/node
 */
export { localGpid, type LocalGpidOptions } from '../../base/id/node.js';
