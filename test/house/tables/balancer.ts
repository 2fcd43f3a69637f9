import type { Tables } from '../table.js';

export default {
  'quorate/balancer': {
    plain: `AgentWeights LeastConnections NginxLeastConnections NoNodeError SmoothWeightedRoundRobin clientNetwork
      cookieKey parseAgentReport parseProxyHeader rdpCookie replaceNodes trustedProxies urlParameter`,
    rows: {},
  },
  'quorate/balancer/layers': {
    plain: `EndpointsRefusedError Layer LayerOrderError SessionUnavailableError pickExcept`,
    rows: {},
  },
  'quorate/balancer/node': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;
