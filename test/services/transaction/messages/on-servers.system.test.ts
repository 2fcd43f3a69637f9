import { onEachServer } from '../databases.ts';
import { connectionLossCases } from './connection-loss-cases.ts';
import { halfMessageCases } from './half-message-cases.ts';
import { inboxCases } from './inbox-cases.ts';
import { notificationCases } from './notification-cases.ts';
import { outboxCases } from './outbox-cases.ts';
import { targetCases } from './target-cases.ts';
import { traceCases } from './trace-cases.ts';

onEachServer('a connection that drops at any statement', connectionLossCases);
onEachServer('half messages', halfMessageCases);
onEachServer('an inbox', inboxCases);
onEachServer('notifications', notificationCases);
onEachServer('an outbox', outboxCases);
onEachServer('message tracing', traceCases);
onEachServer('relays in several processes', targetCases);
