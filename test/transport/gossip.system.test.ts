import { open, openNode, reset } from './gossip-setup.ts';
import { transportSuite } from './transport-suite.ts';

transportSuite('gossip', {
  async open(id) {
    const transport = await openNode(id);
    for (const other of open) {
      other.setAddress(id, transport.address);
      transport.setAddress(other.id, other.address);
    }
    return transport;
  },
  async settle() {},
  reset,
});
