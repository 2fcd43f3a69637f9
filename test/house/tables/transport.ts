import type { Tables } from '../table.js';

export default {
  'quorate/transport/memory': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/tcp': {
    plain: `ConnectionRefusedError`,
    rows: {},
  },
  'quorate/transport/websocket': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/websocket/node': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/udp': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/gossip': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/custom': {
    plain: ``,
    rows: {},
  },
  'quorate/transport/worker': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;
