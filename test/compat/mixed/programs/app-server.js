// One member of the embedded app of scenarios/app.mjs.
import { MEMBER, serve } from './member.js';
import { openShop } from './shop.js';

const { members: _, ...options } = MEMBER;
const app = await openShop({ ...options, snapshotEveryEntries: 100 }); // a round has many more entries here
serve({ nodes: { app: app.member.node }, transport: app.member.transport, stop: () => app.close() });
