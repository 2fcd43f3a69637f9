/** The public calls that have no row, by reason. Names are separated by white space. */
export const EXEMPT: Readonly<Record<string, string>> = {
  'only reads or waits': `
    Agent.ready Aggregate.load App.ready AsyncPrimaryBackupNode.drained
    AsyncPrimaryBackupNode.ready BalancedFetch.ready Cache.fetch ChannelDriver.taken ClusterCalls.clusterStatus
    Collection.loaded CommitNode.outcome CommitOperator.report CoordinationStore.get CoordinationStore.list
    CoordinationStore.previous CoordinationStore.untilGone Coordinator.result DnsEndpoints.next
    Election.leader
    EncryptedJournal.keysInUse EncryptedJournal.read EncryptedJournal.readCheckpoint ExpressRateLimitStore.get
    FileJournal.read FileJournal.readCheckpoint Fleet.status FleetCache.fetch FleetCache.ready Heartbeats.ready
    GossipTransport.identify Group.deadLetters Group.status Group.untilCaughtUp Group.waitFor GroupMember.ready
    GrpcClient.ready HalfMessages.failing HalfMessages.status Job.children Jobs.queues Journal.read
    Journal.readCheckpoint KubernetesEndpoints.next LeaderLogNode.drained LeaderLogNode.read LeaderLogNode.ready
    LeaseElection.leader LeaseMutex.holder MemberRegistry.list MemoryJournal.read MemoryJournal.readCheckpoint
    MemoryProjection.untilCaughtUp MemoryProjection.waitFor MergeReplica.ready MultiPaxosNode.drained
    MultiPaxosNode.read
    MultiPaxosNode.ready Mutex.holder Notifications.about Notifications.failing Notifications.status
    Outbox.failing Outbox.status PartChecks.ready PaxosNode.learn PaxosNode.ready
    PortTransport.connected PrimaryBackupNode.ready Projection.current Projection.status
    Projection.untilReady Projection.waitFor Queue.counts Queue.get Queue.health Queue.list Queue.result
    Queue.schedules Queue.whyWaiting RegisterNode.read RegisterNode.ready Registry.list Relay.idle Replica.applied
    Replica.ready ReplicaRouter.read ReplicaRouter.readOn ReverseProxy.ready RpcClient.ready Settings.get
    Settings.history Shards.ownerOf SharedRateLimiter.look StoreSchedule.info Stream.groups Stream.status
    StreamTransport.connected Streams.streams Task.gather Tasks.failed Tasks.get TransactionOperator.count
    TransactionOperator.get TransactionOperator.list TransactionTable.count TransactionTable.get TransactionTable.list
    TransactionTable.browse TransactionTable.endedAmong
    TransactionTable.overdueNames TransactionTable.woken XaBranches.prepared XaBranches.settled
    capacity checkSeed inspectFileJournal listAt load optimalStrategy readKeyFile
    drained sleepInBackground storeStatus`,
  'a tool for tests': `
    ConformanceCase.run DatabaseTestApp.runOn HistoryRecorder.record RecordingTransport.close TestApp.close
    TestApp.crash TestApp.freeze TestApp.restart TestApp.runOn TestApp.stop TestApp.withFaults TestClient.close
    TestCluster.catchUp TestCluster.close TestCluster.crash TestCluster.leader TestCluster.restart TestCluster.stop
    TestCluster.withFaults TestMember.snapshot TestState.close TestState.restart TestTime.advance TestTime.run
    VirtualClock.run exploreFaults openTestApp openTestCluster openTestState replayRecording`,
  'ends a part, and may be repeated until it succeeds': `
    Agent.close Agent.leave App.close AsyncPrimaryBackupNode.close AsyncPrimaryBackupNode.stop BalancedFetch.close
    BalancedFetch.drain CausalBroadcast.close CommitNode.close CommitNode.stop CommitOperator.close Config.close
    ConnectionLimits.close Consumer.close CoordinationStore.close Coordinator.close DnsEndpoints.close
    DnsEndpoints.return Election.resign EncryptedJournal.close EndpointSource.close Entities.close
    EtcdServer.close FileJournal.close
    FleetCache.close FleetMember.close GracefulServer.close Grant.release GroupEngine.join.close GroupMember.close
    GroupMember.stop GrpcClient.close GrpcServer.close HealthChecks.close Heartbeats.close Heartbeats.stop
    HeldLocks.release Inspection.close JobEngine.close Jobs.close Journal.close JournalBackup.close
    KubernetesClient.close KubernetesEndpoints.close KubernetesEndpoints.return LeaderLogNode.close LeaderLogNode.stop
    LeakyQueue.close LeaseElection.close LeaseElection.resign Membership.close Membership.leave MemoryJournal.close
    MemoryProjection.close MergeReplica.close MultiPaxosNode.close MultiPaxosNode.stop
    OpenInspection.close PaxosNode.close PaxosNode.stop
    PrimaryBackupNode.stop Projector.close QueryWatch.return RabbitMqConsumer.close RabbitMqTarget.close
    RegisterNode.close RegisterNode.stop Registration.close Registration.deregister Relay.close Replica.close
    Replica.stop ReplicaRouter.close RequestScheduler.close Requests.close ReverseProxy.close ReverseProxy.drain
    RpcClient.close RpcServer.close SagaWorker.close Schedule.close SegmentFiles.close ServiceRegistration.deregister
    Session.close ShardClient.close Shards.close StateClient.close StoreSchedule.close StreamEngine.close
    SqliteStateMachine.close Streams.close TcpProxy.close TcpProxy.drain Transport.close Worker.close`,
  'the interface of an engine or a store; the rows of its callers inject their faults here': `
    DecisionLog.forget DecisionLog.record DecisionLog.unfinished GroupEngine.get GroupEngine.join GroupEngine.list
    GroupEngine.remove GroupEngine.request GroupEngine.seek GroupEngine.setPaused JobEngine.add JobEngine.cancel
    JobEngine.changeSchedule JobEngine.childOutcomes JobEngine.claim JobEngine.counts JobEngine.dueSchedules
    JobEngine.exchange JobEngine.get JobEngine.list JobEngine.listKey JobEngine.listSchedules JobEngine.queues
    JobEngine.raiseTokens JobEngine.remove JobEngine.retry JobEngine.runNow JobEngine.schedules JobEngine.setPaused
    JobEngine.settle JobEngine.stalls JobEngine.states JobEngine.sweep JobEngine.upsert MemoryTransactionStore.claim
    MemoryTransactionStore.clean MemoryTransactionStore.count MemoryTransactionStore.create MemoryTransactionStore.get
    MemoryTransactionStore.list MemoryTransactionStore.overdueNames MemoryTransactionStore.renew
    MemoryTransactionStore.restart MemoryTransactionStore.suspend MemoryTransactionStore.update
    MemoryTransactionStore.browse MemoryTransactionStore.endedAmong
    MemoryTransactionStore.woken SegmentFiles.list SegmentFiles.read SegmentFiles.remove
    SegmentFiles.sync SegmentFiles.truncate SegmentFiles.write SnapshotStore.get StreamEngine.append
    StreamEngine.append.untilFree StreamEngine.bounds StreamEngine.boundsOf StreamEngine.deduplicationWindowMs
    StreamEngine.delete StreamEngine.erase StreamEngine.find StreamEngine.list StreamEngine.offsetAt StreamEngine.open
    StreamEngine.read StreamEngine.readKey StreamEngine.sweep StreamEngine.trim StreamEngine.trimmedTime
    TransactionStore.claim TransactionStore.clean TransactionStore.count TransactionStore.create TransactionStore.get
    TransactionStore.list TransactionStore.overdueNames TransactionStore.renew TransactionStore.restart
    TransactionStore.browse TransactionStore.endedAmong
    TransactionStore.suspend TransactionStore.update TransactionStore.woken`,
  'the library calls it, and the user implements it': `
    ConfigSource.read Saga.run SessionReplicaOptions.settle StandardSchema.~standard.validate StateMachine.apply
    DiskStateMachine.appliedIndex DiskStateMachine.clear DiskStateMachine.resultOf
    StateMachine.restore StateMachine.restoredFromBackup VersionOptions.migrate VersionOptions.revert`,
  'only creates or drops tables and triggers, and may be repeated until it succeeds': `
    AtBranches.createTables AtBranches.install AtBranches.uninstall BranchFence.createTable HalfMessages.createTable
    HeldBranches.createTable Inbox.createTable Notifications.createTable Outbox.createTable SqlJobs.createTables
    SqlRateLimiter.createTable SqlStore.createTables SqlStreams.createTables TransactionTable.createTables
    XaBranches.createTable`,
  "runs statements in the caller's transaction, which decides their effect": `
    BranchFence.enter DeliveryIn.query Inbox.enter Notifications.add Outbox.add Queue.complete delivery.query`,
  'one database transaction or statement, like the rows of `Database` and `Outbox`': `
    BranchFence.settle DecisionTable.restore HalfMessages.discard HalfMessages.submit Inbox.clean Notifications.clean
    Notifications.drop Notifications.retry ReplicaRouter.write TransactionTable.claim TransactionTable.clean
    TransactionTable.renew TransactionTable.restart TransactionTable.suspend TransactionTable.update`,
  "calls the user's function at most once and passes its error on, like the row of `CircuitBreaker.run` or `QueueLock.run`": `
    AdaptiveThrottle.run Bulkhead.run ConcurrencyLimiter.run Degradation.run DividedRateLimiter.run LeakyQueue.run
    LeaseMutex.run Policy.run RateLimiter.run ReplicaRouter.writeOn RequestScheduler.run SessionReplica.run
    SharedRateLimiter.run`,
  'runs until it is stopped; the tests of signals cover the calls that it interrupts': `
    Election.run LeaseElection.run Projection.run Tasks.work backUpRegularly followEndpoints`,
  'a step of a saga, whose errors go to the coordinator; see the rows of `Coordinator.run`': `
    Branch.run SagaStep.child RecallingBranch.recall SagaStep.event SagaStep.sleep SagaStep.continueAsNew
    SagaStep.closeInbox SagaStep.select`,
  'does not reject because of its server: it falls back, or repeats the request in the background': `
    ExpressRateLimitStore.decrement ExpressRateLimitStore.increment ExpressRateLimitStore.resetKey FleetCache.clear
    FleetCache.delete Membership.query RedisRateLimiter.consume ReplicaRouter.noteWrite
    SharedRateLimiter.allow SharedRateLimiter.charge SharedRateLimiter.consume SharedRateLimiter.refund
    SharedRateLimiter.reset`,
  'changes only the memory of this process': `
    Config.reload ConnectionLimits.acquire CookieSessions.acquire LeaderLogNode.lead LeaderRoute.learnMembers
    MemberRegistry.register Membership.setMetadataEntry RequestScheduler.acquire ServiceRegistration.drain
    ServiceRegistration.update`,
  'only calls a method that has a row': `
    AsyncPrimaryBackupNode.promote AsyncPrimaryBackupNode.propose CommitOperator.settle Fleet.abort
    LeaderRoute.propose
    Registration.drain Replica.ask StateClient.ask`,
  'one request; each error after it is sent has the outcome `unknown`, or is a refusal of the request': `
    AgentClient.abort AsyncPrimaryBackupNode.transferLeadership ClusterCalls.transferLeadership
    CoordinationStore.openSession Job.checkpoint LeaderLogNode.transferLeadership MergeReplica.flush
    PrimaryBackupNode.transferLeadership toRabbitMq()`,
  'one atomic write to a journal; the crash tests of the journal cover a failure at each step': `
    AsyncPrimaryBackupNode.snapshot EncryptedJournal.append EncryptedJournal.checkpoint FileJournal.append
    FileJournal.checkpoint Journal.append Journal.checkpoint LeaderLogNode.snapshot MemoryJournal.append
    MemoryJournal.checkpoint MultiPaxosNode.snapshot`,
  'prepares files that nothing uses until its last step': `
    Agent.fetch AgentClient.deploy BackupCall.backUp Fleet.deploy backupFileJournal seedNewCluster`,
  'needs several servers or sockets; it tracks its writes with `asOneCall`, like the row of `XaBranches.settle`': `
    GroupMember.rotateKey XaBranches.recover`,
  'keeps trying after it rejects, so its outcome is `unknown`; see test/replication/membership/membership.test.ts': `
    Membership.join`,
  'serves a request, and returns its errors as a response': `
    etcdGateway() httpHandler() inspect()`,
  "opens a part; it may create the part's storage, but changes no data": `
    AsyncPrimaryBackupNode.open CommitNode.open MultiPaxosNode.open PaxosNode.open PrimaryBackupNode.open
    RaftNode.open RegisterNode.open ZabNode.open connect connectConsul connectEtcd connectJobs connectKubernetes
    connectNats connectNatsStreams connectPostgres connectPostgresJobs connectPostgresStreams connectRedis
    connectRedisJobs connectRedisStreams connectStore connectStreams connectZooKeeper openAgent openApp openConfig
    openEntities openEtcdServer openFileJournal openGossipTransport openGrpcServer openInspection openJobs openJobsReplica
    openJournalBackup openMember openMemberOn openMembership openMemoryProjection openMergeReplica openReplica
    openReplicaOn openReplicaRouter openSession openShards openStore openStoreReplica openStoreReplicaOn
    openStreams openStreamsReplica openTcpTransport openUdpTransport openWebSocketTransport`,
};
