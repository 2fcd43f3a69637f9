// One of the three members, in a process of its own.
import { openStreams, type OpenStreamsOptions } from 'quorate/stream/node';
import { answer } from '../child.js';

answer(async (options: OpenStreamsOptions) => void (await openStreams(options)));
