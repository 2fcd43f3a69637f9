import { OWN_ID_MARKER } from '../engine-parts.ts';
import { BUFFER } from './buffer.ts';
import { FLOW } from './flow.ts';
import { LAYOUT } from './layout.ts';
import { SCHEDULES } from './schedules.ts';

/**
 * The part of the jobs Lua script that implements the methods of `JobEngine`. `text()`, `number()` and the `take_`
 * functions consume the arguments in the order in which `RedisJobEngine` sends them.
 *
 * `require_room` enforces `maxJobs`, and `make_room` evicts finished jobs. A key's `line` is its queue of unstarted
 * jobs, and a `turn` is an entry in the scheduling index. In `upsert`, `standing` maps each key to the waiting job that
 * later jobs are deduplicated against.
 */
const OPERATIONS = String.raw`
local ARGV, taken = ARGV, 1

local function text()
  taken = taken + 1
  local argument = ARGV[taken]
  return argument ~= '\0' and argument or nil
end

local function number()
  taken = taken + 1
  return tonumber(ARGV[taken])
end

-- Calls take until all arguments are consumed, and returns the results.
local function each(take)
  local results = {}
  while taken < #ARGV do results[#results + 1] = take() or false end
  return results
end

-- Prefetches the jobs whose ids are the next arguments, stride positions apart.
local function read_named_jobs(queue, size, stride)
  local ids = {}
  for at = 1, size do ids[at] = ARGV[taken + 1 + (at - 1) * stride] end
  read_jobs_ahead(queue, ids)
end

-- Maps visit over the jobs named by the remaining arguments. A missing job yields false.
local function each_job(queue, visit)
  read_named_jobs(queue, #ARGV - taken, 1)
  return each(function()
    local job = load_job(queue, text())
    return job and visit(job)
  end)
end

local operations = {}

local function take_job()
  local queue, id = text(), text()
  local job = {
    queue = queue, id = id, field = within(queue, id), key = text(), priority = number(), input = text(), meta = text(),
    run_at = math.max(now + number(), number()), max_jobs = number(), group = text(), children = number(),
    -- Declaring the remaining fields avoids a table resize.
    added_at = now, token = 0, state = nil, order = nil, attempts = nil, free_since = nil,
  }
  for at = 1, job.children do job[at] = take_job() end
  return job
end

local function require_room(job, sizes)
  for at = 1, #job do require_room(job[at], sizes) end
  local queue = job.queue
  sizes[queue] = (sizes[queue] or count(STATES, within(queue, 'waiting')) + count(STATES, within(queue, 'running'))) + 1
  if sizes[queue] > job.max_jobs then error(redis.error_reply('QUEUEFULL ' .. job.max_jobs .. ' ' .. queue)) end
end

local function insert(job)
  for at, child in ipairs(job) do
    child.parent_queue, child.parent_id, child.parent_group, child.child_index = job.queue, job.id, job.group, at - 1
    insert(child)
  end
  if job.children > 0 then job.open_children, job.run_at = job.children, nil end
  set_text(job, 'input', job.input)
  set_text(job, 'meta', job.meta)
  enter(job)
end

function operations.add()
  local jobs, fields, answers, new, seen, sizes = each(take_job), {}, {}, {}, {}, {}
  for at, job in ipairs(jobs) do fields[at] = job.field end
  read_ahead(RECORDS, fields)
  for at, field in ipairs(fields) do
    answers[at] = not (seen[field] or get(RECORDS, field))
    if answers[at] then
      require_room(jobs[at], sizes)
      seen[field], new[#new + 1] = true, jobs[at]
    end
  end
  if #new > 0 then begin_writing(true) end
  for _, job in ipairs(new) do insert(job) end
  return answers
end

function operations.add_moved()
  begin_writing(true)
  return each(function()
    local state, job = text(), take_job()
    local attempts, token, finished_at, holds_key = number(), number(), tonumber(text() or ''), number()
    local texts = { input = job.input, meta = job.meta, progress = text(), checkpoint = text(), outcome = text() }
    if get(RECORDS, job.field) then return false end
    for _, name in ipairs(TEXT_NAMES) do set_text(job, name, texts[name]) end
    if state == 'dead' then job.state, job.order = state, next_order() else enter(job) end
    job.attempts, job.token, job.finished_at, job.has_started = attempts, token, finished_at, holds_key == 1 or nil
    if job.has_started then
      release(job)
      add_started(job, 1)
    end
    if state == 'running' then job.state, job.claim, job.lease_until = state, 'moved', now end
    save_job(job)
    return true
  end)
end

-- Returns the id of a key's last unstarted job, unless it is in a tree, has ever run or has a custom id.
local function replaceable_of(queue, key)
  local last = range_before(STATES, line_prefix(queue, key), 1)[1]
  local job = last and read_job(queue, id_after_group(last))
  if not job or job.children > 0 or job.parent_id or job.token > 0 then return nil end
  return not string.find(text_of(job, 'meta'), '${OWN_ID_MARKER}', 1, true) and job.id
end

local function overwrite(job, new, max_delay)
  job.priority, job.run_at = new.priority, math.min(new.run_at, job.added_at + max_delay)
  set_text(job, 'input', new.input)
  set_text(job, 'meta', new.meta)
  save_job(job)
  announce('ready', job.queue)
end

function operations.upsert()
  local steps, standing, seen, sizes = {}, {}, {}, {} -- Writes wait until all jobs pass the capacity check.
  local ids = each(function()
    local if_waiting = text()
    local max_delay = if_waiting == 'replace' and number() or math.huge
    local job = take_job()
    job.run_at = math.min(job.run_at, now + max_delay)
    if seen[job.id] or get(RECORDS, job.field) then return job.id end
    local id = standing[job.key] or replaceable_of(job.queue, job.key)
    if not id then
      require_room(job, sizes)
      id, seen[job.id] = job.id, true
      table.insert(steps, function() insert(job) end)
    elseif if_waiting == 'replace' then
      table.insert(steps, function() overwrite(load_job(job.queue, id), job, max_delay) end)
    end
    standing[job.key] = id
    return id
  end)
  if #steps > 0 then begin_writing(true) end
  for _, step in ipairs(steps) do step() end
  return ids
end

-- Stores the age and count of an explicit keep.done, then 'dead' if keep.dead is set, or else 'cancelled', which
-- allows evicting cancelled jobs (version 0.3 never writes it). A queue with no affected jobs stores nothing.
local function store_retention(queue, given)
  local retention = given and string.find(given, 'dead') and given or (given or '0 0') .. ' cancelled'
  if count(STATES, within(queue, given and '' or 'dead')) == 0 then retention = nil end
  local field = within(queue, 'keep')
  if get(VALUES, field) ~= retention then set(VALUES, field, retention) end
end

local function take_claim(queue)
  local claim = { queue = queue, id = text(), max_jobs = number(), ttl = number(), rows = {} }
  local concurrency, rate = number(), rate_of(number(), number())
  claim.key_concurrency, claim.key_rate = number(), rate_of(number(), number())
  store_retention(queue, text())
  -- Any claim may be a duplicate: an abandoned attempt can arrive after its retry.
  for at, own in ipairs(range(STATES, within(queue, 'running' .. sized(claim.id)), MAX_BATCH)) do
    local job = load_job(queue, id_after_group(own))
    lease(job, claim.ttl)
    save_job(job)
    claim.rows[at] = row_of(job)
  end
  if #claim.rows > 0 then return { claim.rows, 0 } end
  forget_full_buckets(queue)
  if is_paused(queue) then return { {}, false } end

  claim.room = (concurrency or math.huge) - count(STATES, within(queue, 'running'))
  claim.bucket = load_bucket(queue, '', rate)
  release_all(queue, turns_up_to(queue, 'crowded', claim.key_concurrency - 1))
  release_all(queue, turns_up_to(queue, 'throttled', now + claim.key_rate.slack))
  release_all(queue, over_throttled(claim, MAX_BATCH))
  start_jobs(claim)
  return { claim.rows, next_in(claim) }
end

local function take_settlement(queue)
  local job, claim, kind, ms, uncounted = load_job(queue, text()), text(), text(), number(), number()
  local progress, checkpoint, outcome = text(), text(), text()
  if not job or job.claim ~= claim then return false end
  if job.state ~= 'running' then return kind ~= 'renew' end
  local mode = cancel_mode_of(job)
  if mode == 'dead' and kind == 'done' then job.outcome = nil end -- Success overrides this cancellation.
  local is_cancelled = cancel_mode_of(job)
  set_text(job, 'progress', progress)
  set_text(job, 'checkpoint', checkpoint)
  if not is_cancelled then set_text(job, 'outcome', outcome) end
  job.attempts = job.attempts - uncounted
  if kind == 'renew' then
    if now + ms < job.lease_until then announce('ready', queue) end
    lease(job, ms)
    save_job(job)
  elseif is_cancelled then
    finish_cancelled(job, mode)
  elseif kind == 'retry' or kind == 'return' then
    release(job)
    job.state = 'waiting'
    if kind == 'retry' then job.run_at = now + ms end
    save_job(job)
    announce('ready', queue)
  else
    finish(job, kind)
  end
  return mode or true
end

function operations.exchange()
  begin_writing() -- Always write, so that an idle worker notices when its server becomes a replica.
  local queue, size, answers = text(), number(), {}
  read_named_jobs(queue, size, 8)
  for at = 1, size do answers[at] = take_settlement(queue) end
  return { answers, taken < #ARGV and take_claim(queue) }
end

function operations.retry()
  return each_job(text(), function(job)
    if job.state ~= 'dead' then return false end
    job.finished_at, job.has_started, job.free_since, job.claim = nil, nil, nil, nil
    -- A parent that still waits for children has no run_at.
    job.run_at = job.run_at and (job.attempts == 0 and math.max(job.run_at, now) or now)
    enter(job)
    reopen_parent(job)
    if job.key then move_ancestors_behind(job) end
    return true
  end)
end

function operations.run_now()
  return each_job(text(), function(job)
    if job.state ~= 'waiting' then return false end
    job.run_at = job.run_at and math.min(job.run_at, now)
    save_job(job)
    announce('ready', job.queue)
    return true
  end)
end

function operations.cancel()
  local queue, mode = text(), text()
  return each_job(queue, function(job)
    if job.state == 'running' and (job.key or mode == 'dead') then
      if cancel_mode_of(job) ~= 'removed' then set_text(job, 'outcome', mark_for(mode)) end
      save_job(job)
      announce('cancelled', queue)
      return 'marked'
    end
    if mode == 'removed' then return remove(job) end
    if job.finished_at then return false end
    finish_cancelled(job, mode)
    return true
  end)
end

function operations.remove() return each_job(text(), remove) end

-- Counts a state's finished jobs beyond max_age or max_count.
local function count_outdated(prefix, max_age, max_count)
  local too_old = query('ZLEXCOUNT', STATES, '[' .. prefix, '(' .. prefix .. sized(digits(math.max(0, now - max_age))))
  return math.max(too_old, count(STATES, prefix) - max_count)
end

local function outdated(prefix, max_age, max_count, limit)
  return range(STATES, prefix, math.min(limit, count_outdated(prefix, max_age, max_count)))
end

local function evictable(queue, member)
  local rest = string.sub(member, #sized(digits(0)) + 1)
  return { queue = queue, order = number_of_turn(rest), id = id_after_group(rest) }
end

-- Cancelled jobs have no index, so they are found by sampling the oldest dead jobs.
local SAMPLES, SAMPLE_SIZE, MAX_SAMPLED = 10, 20, 50000

-- Appends the sampled cancelled jobs to list and estimates their total. dead is the number of candidates.
local function sample_cancelled(queue, dead, list)
  local prefix, span, before, read = within(queue, 'dead'), math.min(dead, MAX_SAMPLED), #list, 0
  local step = math.max(SAMPLE_SIZE, math.ceil((span - SAMPLE_SIZE) / (SAMPLES - 1)))
  for offset = 0, span - 1, step do
    local size = math.min(SAMPLE_SIZE, span - offset)
    for _, member in ipairs(without(prefix, query('ZRANGEBYLEX', STATES, '[' .. prefix, '(' .. prefix .. END, 'LIMIT', offset, size))) do
      local id = id_after_state(member)
      if text_of(read_job(queue, id), 'outcome') == CANCELLED then table.insert(list, evictable(queue, member)) end
      read = read + 1
    end
  end
  return dead * (#list - before) / math.max(read, 1)
end

-- Evicts the oldest done jobs of all queues, or cancelled jobs if there are over three times as many.
-- Jobs covered by an explicit retention setting are kept.
function operations.make_room()
  local limit, done, cancelled, surplus = number(), {}, {}, 0
  for _, queue in ipairs(operations.queues()) do
    local max_age, max_count, permit = string.match(get(VALUES, within(queue, 'keep')) or '0 0', '(%d+) (%d+)(.*)')
    if permit == ' cancelled' then
      surplus = surplus + sample_cancelled(queue, count_outdated(within(queue, 'dead'), max_age, max_count), cancelled)
    end
    surplus = surplus - 3 * count_outdated(within(queue, 'done'), max_age, max_count)
    for _, member in ipairs(outdated(within(queue, 'done'), max_age, max_count, limit)) do
      table.insert(done, evictable(queue, member))
    end
  end
  local jobs = surplus > 0 and cancelled or done
  table.sort(jobs, function(a, b) return a.order < b.order end)
  for at = 1, math.min(limit, #jobs) do remove(load_job(jobs[at].queue, jobs[at].id)) end
  return #jobs > 0
end

function operations.sweep()
  local queue = text()
  local old = outdated(within(queue, text()), number(), number(), MAX_BATCH)
  for at, member in ipairs(old) do old[at] = id_after_state(member) end
  read_jobs_ahead(queue, old)
  local cancelled = 0
  for _, id in ipairs(old) do
    local job = load_job(queue, id)
    if job.state == 'dead' and text_of(job, 'outcome') == CANCELLED then cancelled = cancelled + 1 end
    delete_job(job)
  end
  if #old > 0 then announce('finished', queue) end
  return cancelled > 0 and { #old, cancelled } or #old
end

function operations.raise_tokens()
  set(VALUES, 'token', math.max(number(), tonumber(get(VALUES, 'token')) or 0))
end

function operations.set_paused()
  local queue = text()
  local mark = within(queue, 'paused')
  if number() == 1 then return replace(STATES, nil, mark) end
  replace(STATES, mark, nil)
  announce('ready', queue)
end

function operations.get()
  local job = read_job(text(), text())
  return job and row_of(job) or false
end

function operations.states()
  return each_job(text(), function(job) return job.state end)
end

-- Consumes the cursor and limit arguments. Returns a page of rows and the next cursor.
local function take_page(queue, prefix, read, id_of)
  local after, limit, rows = text(), number(), {}
  for at, member in ipairs(read(STATES, prefix, limit + 1, after)) do
    if at > limit or is_answer_full() then return rows, after or '' end
    after, rows[at] = member, row_of(read_job(queue, id_of(member)))
  end
  return rows, false
end

function operations.list()
  local queue, state = text(), text()
  local read = (state == 'done' or state == 'dead') and range_before or range_after
  return { take_page(queue, within(queue, state), read, id_after_state) }
end

-- The cursor is a TURNS member, from its four-digit rank onwards.
function operations.list_delayed()
  local queue = text()
  local function read(_, prefix, limit, after)
    local found, last_rank = {}, after and tonumber(string.sub(after, 1, 4)) or -1
    for rank in ranks(queue) do
      local head = string.format('%04d', rank)
      local is_resumed = rank == last_rank and (number_of_turn(string.sub(after, 5)) or 0) > now
      local from = is_resumed and after .. '\0' or head .. digits(now + 1)
      if rank >= last_rank then
        for _, turn in ipairs(range(TURNS, prefix, limit - #found, from, head .. END)) do table.insert(found, turn) end
      end
      if #found == limit then break end
    end
    return found
  end
  return { take_page(queue, within(queue, 'ready'), read, function(turn) return id_of_turn(string.sub(turn, 5)) end) }
end

function operations.list_key()
  local queue, key = text(), text()
  return { started_of(queue, key), take_page(queue, line_prefix(queue, key), range_after, id_after_group) }
end

function operations.child_outcomes()
  local job, found = read_job(text(), text()), {}
  for index = number(), (job and job.children or 0) - 1 do
    local ending = not is_answer_full() and get(TEXTS, text_field(job, index))
    if not ending then break end
    local space = string.find(ending, ' ', 1, true)
    table.insert(found, { string.sub(ending, 1, (space or 0) - 1), answered(space and string.sub(ending, space + 1)) })
  end
  return found
end

function operations.counts()
  local queue, key_concurrency, delayed, oldest = text(), number(), 0, now
  for rank, since in ranks(queue) do
    local prefix = within(queue, ready(rank))
    delayed = delayed + query('ZLEXCOUNT', TURNS, '[' .. prefix .. digits(now + 1), '(' .. prefix .. END)
    oldest = math.min(oldest, since)
  end
  -- Crowded jobs stay held until a claim, even if their key has a free slot. Check one batch for delays.
  for _, id in ipairs(ids_of(queue, range(TURNS, within(queue, 'crowded'), MAX_BATCH, nil, digits(key_concurrency)))) do
    if (read_job(queue, id).run_at or 0) > now then delayed = delayed + 1 end
  end
  local function size(name) return count(STATES, within(queue, name)) end
  return { size('waiting'), size('running'), size('done'), size('dead'), delayed, now - oldest, size('paused') }
end

function operations.stalls()
  local queue, is_limited, blocked = text(), false, false
  for _, turn in ipairs(range(TURNS, within(queue, 'bucket'), MAX_BATCH, digits(now + 1))) do
    is_limited = is_limited or not string.find(turn, '+', 1, true) -- A '+' marks a per-key bucket.
  end
  for _, id in ipairs(ids_of(queue, range(TURNS, within(queue, 'crowded'), MAX_BATCH))) do
    local job = read_job(queue, id)
    if job.run_at and job.run_at < (blocked and blocked[2] or now + 1) then blocked = { job.key, job.run_at } end
  end
  local lease_end = first_turn(queue, 'lease')
  return { now, lease_end < math.huge and lease_end, is_limited, blocked }
end

function operations.queues()
  local names, from = {}, '\0'
  while #names < MAX_BATCH do
    local member = range(STATES, '', 1, from)[1]
    if not member then break end
    table.insert(names, string.match(member, '^[^%z]*'))
    from = within(names[#names], END)
  end
  return names
end
`;

/**
 * Lua: checks the stored format, runs the operation that the first argument names, flushes its writes, and publishes
 * the notifications collected in `news`.
 */
const MAIN = String.raw`
local FORMAT = '1'

local keys_there = call('EXISTS', unpack(KEYS))
if keys_there > 0 and keys_there < #KEYS then return redis.error_reply('KEYSLOST of jobs') end
if keys_there > 0 and get(VALUES, 'format') ~= FORMAT then return redis.error_reply('OTHERFORMAT of jobs') end

local answer = operations[ARGV[1]]()
for _, key in ipairs(KEYS) do flush(key) end
if is_writing and keys_there == 0 then
  -- Placeholders keep all keys present, so a lost key is detectable and slot migration finds every key.
  for _, hash in ipairs({ RECORDS, TEXTS, VALUES }) do call('HSET', hash, 'format', FORMAT) end
  for _, index in ipairs({ STATES, TURNS }) do call('ZADD', index, '0', '') end
end
for message in pairs(news) do call('PUBLISH', CHANNEL, message) end
return answer
`;

/** The complete Lua script. Each call runs one operation atomically, using the server's clock. */
export const SCRIPT = BUFFER + LAYOUT + FLOW + OPERATIONS + SCHEDULES + MAIN;
