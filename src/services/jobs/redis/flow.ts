import { KEY_FULL_DELAY_MS } from '../engine-parts.ts';

/**
 * Lua, appended to `LAYOUT`: the job lifecycle. It enqueues, starts and finishes jobs, and applies the key and rate
 * limits.
 *
 * The unstarted jobs of a key wait in a FIFO queue, its `line`, and `move_up` promotes the next one. That job is held
 * back as `crowded` while its key is at `keyConcurrency`, or as `throttled` by the key's rate limit. A claim scans the
 * entries (`turns`) of the scheduling index by `rank`, which is lowest for the highest priority, until it has used the
 * queue's free concurrency (`room`). Notifications collect in `news`, and are published when the script ends.
 */
export const FLOW = String.raw`
local function next_order()
  local order = (get(VALUES, 'order') or 0) + 1
  set(VALUES, 'order', order)
  return string.format('%08d%08d', order / 1e8, order % 1e8) -- This is a faster digits(order).
end

-- Keyed jobs share one counter, so a key's tokens increase without any per-key state.
local function next_token(job)
  if not job.key then return job.token + 1 end
  local token = math.max(job.token, tonumber(get(VALUES, 'token')) or 0) + 1
  set(VALUES, 'token', token)
  return token
end

local news = {} -- These notifications are published when the script ends.
local function announce(topic, queue) news[topic .. ' ' .. queue] = true end

-- Keys

local function started_of(queue, key)
  return tonumber(get(VALUES, within(queue, 'started' .. key))) or 0
end

local function add_started(job, change)
  local field, started = within(job.queue, 'started' .. job.key), started_of(job.queue, job.key) + change
  set(VALUES, field, started > 0 and started)
end

local function line_prefix(queue, key) return within(queue, 'waiting' .. line_of(key)) end

local function next_of_key(queue, key)
  local first = range(STATES, line_prefix(queue, key), 1)[1]
  return first and id_after_group(first)
end

local function release(job)
  job.hold, job.hold_level, job.free_since = nil, nil, job.free_since or now
end

-- Releases or holds a key's next job. Only claims know keyConcurrency, so other calls assume 1,
-- and a later claim applies the real limit.
local function admit(job, key_concurrency)
  local started = started_of(job.queue, job.key)
  if started < key_concurrency then release(job) else job.hold, job.hold_level = 'crowded', started end
end

local function move_up(queue, key, key_concurrency)
  local id = next_of_key(queue, key)
  if not id then return nil end
  local job = load_job(queue, id)
  admit(job, key_concurrency)
  save_job(job)
  return job
end

-- Enqueuing and finishing

local function enter(job)
  job.state, job.order, job.attempts = 'waiting', next_order(), 0
  if not job.key then release(job) elseif not next_of_key(job.queue, job.key) then admit(job, 1) end
  save_job(job)
  announce('ready', job.queue)
end

local function parent_of(job)
  local parent = job.parent_id and load_job(job.parent_queue, job.parent_id)
  return parent and parent.group == job.parent_group and parent
end

-- Makes a parent wait for a retried child, unless the parent holds a key, which the child may need.
local function reopen_parent(job)
  local parent = parent_of(job)
  if not parent or parent.state == 'running' or parent.state == 'done' then return end
  if parent.state == 'waiting' and parent.key and parent.has_started then return end
  set(TEXTS, text_field(parent, job.child_index), nil)
  parent.open_children, parent.run_at = parent.open_children + 1, nil
  save_job(parent)
end

-- An ancestor queued ahead of the job under the same key would deadlock with it.
local function move_ancestors_behind(job)
  local above = parent_of(job)
  while above do
    if above.state == 'waiting' and not above.has_started and above.queue == job.queue and above.key == job.key then
      above.order, above.hold, above.hold_level, above.free_since = next_order(), nil, nil, nil
      save_job(above)
      move_up(job.queue, job.key, 1)
    end
    above = parent_of(above)
  end
end

local function tell_parent(job, state)
  local parent = parent_of(job)
  if not parent then return end
  local outcome = state ~= 'removed' and text_of(job, 'outcome')
  local field = text_field(parent, job.child_index)
  local is_first_end = not get(TEXTS, field)
  set(TEXTS, field, outcome and state .. ' ' .. outcome or state)
  if not is_first_end then return end
  parent.open_children = parent.open_children - 1
  if parent.open_children == 0 then
    parent.run_at = now
    announce('ready', parent.queue)
  end
  save_job(parent)
end

-- Ends an unfinished job as done, dead or removed.
local function finish(job, state)
  if state == 'removed' then
    delete_job(job)
  else
    release(job)
    job.state, job.finished_at, job.order = state, now, next_order()
    save_job(job)
  end
  if job.key then
    if job.has_started then add_started(job, -1) end
    move_up(job.queue, job.key, 1)
  end
  tell_parent(job, state)
  announce('ready', job.queue)
  announce('finished', job.queue)
end

local function finish_cancelled(job, mode)
  set_text(job, 'outcome', CANCELLED)
  finish(job, mode)
end

local function remove(job)
  if job.state == 'running' then announce('cancelled', job.queue) end
  if job.finished_at then delete_job(job) else finish(job, 'removed') end
  announce('finished', job.queue)
  return true
end

-- Rate limits (GCRA). debt is the time until a bucket is full; a timestamp would round off small steps.

local NO_RATE = { window = 0, step = 0, slack = 1e15 }

local function rate_of(limit, window)
  return limit and { window = window, step = window / limit, slack = window - window / limit + 0.001 } or NO_RATE
end

local function load_bucket(queue, owner, rate)
  local name = digits(rate.window) .. owner -- A debt is valid only for its own window.
  local bucket = { queue = queue, name = name, rate = rate, debt = 0 }
  local stored = rate ~= NO_RATE and get(VALUES, within(queue, 'bucket' .. name))
  if stored then
    local at, debt, in_turns = cmsgpack.unpack(stored)
    bucket.debt, bucket.in_turns = math.max(0, debt - (now - at)), in_turns
  end
  return bucket
end

local function wait_of(bucket) return bucket.debt - bucket.rate.slack end
local function full_at(bucket) return now + math.ceil(bucket.debt) end

local function take_from(bucket)
  if bucket.rate == NO_RATE then return end
  bucket.debt = bucket.debt + bucket.rate.step
  local in_turns = within(bucket.queue, 'bucket' .. digits(full_at(bucket)) .. digits(0) .. bucket.name)
  set(VALUES, within(bucket.queue, 'bucket' .. bucket.name), cmsgpack.pack(now, bucket.debt, in_turns))
  replace(TURNS, bucket.in_turns, in_turns)
  bucket.in_turns = in_turns
end

-- Claims

local function turns_up_to(queue, kind, number, limit)
  return range(TURNS, within(queue, kind), limit or MAX_BATCH, '', digits(math.floor(number) + 1))
end

local function first_turn(queue, kind)
  local first = range(TURNS, within(queue, kind), 1)[1]
  return first and number_of_turn(first) or math.huge
end

-- Returns the rank and time of the first ready job at or after this rank.
local function first_ready(queue, rank)
  local first = range(TURNS, within(queue, 'ready'), 1, string.format('%04d', rank))[1]
  if first then return tonumber(string.sub(first, 1, 4)), number_of_turn(string.sub(first, 5)) end
end

-- Yields each rank that has ready jobs, with its earliest start time.
local function ranks(queue)
  return function(_, rank) return first_ready(queue, rank + 1) end, nil, -1
end

local function forget_full_buckets(queue)
  for _, turn in ipairs(turns_up_to(queue, 'bucket', now)) do
    set(VALUES, within(queue, 'bucket' .. id_of_turn(turn)), nil)
    replace(TURNS, within(queue, 'bucket' .. turn), nil)
  end
end

-- Finds jobs throttled under a longer rate window than the claim's.
local function over_throttled(claim, limit)
  return range(TURNS, within(claim.queue, 'throttled'), limit, digits(now + claim.key_rate.window + 1))
end

local function ids_of(queue, turns)
  for at, turn in ipairs(turns) do turns[at] = id_of_turn(turn) end
  read_jobs_ahead(queue, turns)
  return turns
end

local function ids_up_to(queue, ...) return ids_of(queue, turns_up_to(queue, ...)) end

local function release_all(queue, turns)
  for _, id in ipairs(ids_of(queue, turns)) do
    local job = load_job(queue, id)
    release(job)
    save_job(job)
  end
end

local function lease(job, ttl)
  job.lease_until, job.hold, job.hold_level = now + ttl, nil, nil
end

local function count_lease(claim, key)
  if key and claim.leases then claim.leases[key] = (claim.leases[key] or 0) + 1 end
end

-- Checks if a lowered keyConcurrency leaves a started job no slot. Counts leases only if a key is over its limit.
local function is_key_full(claim, key)
  if started_of(claim.queue, key) <= claim.key_concurrency then return false end
  if not claim.leases then
    claim.leases = {}
    for _, turn in ipairs(range(TURNS, within(claim.queue, 'lease'), -1, digits(now + 1))) do
      count_lease(claim, read_job(claim.queue, id_of_turn(turn)).key)
    end
  end
  return (claim.leases[key] or 0) >= claim.key_concurrency
end

-- Starts a job, or holds it if its key is at a limit. Returns the key's next job, if promoted.
local function offer(claim, id)
  local job = load_job(claim.queue, id)
  local was_lost, leaves_line = job.state == 'running', job.key and not job.has_started
  if job.key and job.has_started and is_key_full(claim, job.key) then
    local later = now + ${KEY_FULL_DELAY_MS}
    if was_lost then claim.lost_again_at = later else job.free_since = later end
    return save_job(job)
  end
  if leaves_line then admit(job, claim.key_concurrency) end
  if job.key and not job.hold then
    local bucket = load_bucket(job.queue, '+' .. job.key, claim.key_rate)
    local level = math.min(full_at(bucket), now + bucket.rate.window) -- The clock can move backwards.
    if wait_of(bucket) > 0 then job.hold, job.hold_level = 'throttled', level else take_from(bucket) end
  end
  if job.hold then return save_job(job) end

  take_from(claim.bucket)
  count_lease(claim, job.key)
  job.state, job.claim, job.has_started = 'running', claim.id, true
  job.attempts, job.token = job.attempts + 1, next_token(job)
  lease(job, claim.ttl)
  save_job(job)
  table.insert(claim.rows, row_of(job, was_lost))
  if not was_lost then claim.room = claim.room - 1 end
  if not leaves_line then return nil end
  add_started(job, 1)
  return move_up(job.queue, job.key, claim.key_concurrency)
end

local READ_AHEAD = 100

-- This covers all 2,001 priorities and a full batch. Remaining jobs wait for the next claim.
local steps_left = 4 * MAX_BATCH

local function goes_on(claim)
  steps_left = steps_left - 1
  return steps_left > 0 and #claim.rows < claim.max_jobs and not is_answer_full() and wait_of(claim.bucket) <= 0
end

-- Offers some due jobs of a rank. Returns the rank to scan next, since a promoted job may have a higher priority.
local function offer_ready(claim, rank)
  local limit = math.min(READ_AHEAD, claim.room, claim.max_jobs - #claim.rows)
  for _, id in ipairs(ids_up_to(claim.queue, ready(rank), now, limit)) do
    local moved_up = goes_on(claim) and offer(claim, id)
    if moved_up and not moved_up.hold and rank_of(moved_up) < rank then return rank_of(moved_up) end
  end
  return rank
end

local function start_jobs(claim)
  for _, id in ipairs(ids_up_to(claim.queue, 'lease', now)) do
    if goes_on(claim) then offer(claim, id) end
  end
  local from = 0
  while claim.room > 0 and goes_on(claim) do
    local rank, since = first_ready(claim.queue, from)
    if not rank then break end
    from = since > now and rank + 1 or offer_ready(claim, rank)
  end
end

local function next_in(claim)
  local queue = claim.queue
  local at = math.min(claim.lost_again_at or first_turn(queue, 'lease'), first_turn(queue, 'throttled') - claim.key_rate.slack)
  if first_turn(queue, 'crowded') < claim.key_concurrency or over_throttled(claim, 1)[1] then at = now end
  if claim.room > 0 then
    for _, since in ranks(queue) do
      at = math.min(at, since)
      if at <= now then break end
    end
  end
  return at < math.huge and math.ceil(math.max(0, at - now, wait_of(claim.bucket)))
end
`;
