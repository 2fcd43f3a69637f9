// One member of the embedded engine of scenarios/streams.mjs.
import { openStreams } from 'quorate/stream/node';
import { MEMBER, serve } from './member.js';

const streams = await openStreams(MEMBER);
serve({ nodes: { streams: streams.member.node }, transport: streams.member.transport, stop: () => streams.close() });
