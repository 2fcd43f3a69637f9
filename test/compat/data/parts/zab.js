// The journal of a Zab member.
import { ZabNode } from 'quorate/zab';
import { checkLog, makeLog } from './support/leader-logs.js';

const open = (options) => ZabNode.open(options);

export const make = (folder) => makeLog(open, folder);
export const check = (folder, expected) => checkLog(open, folder, expected);
