-- SPDX-License-Identifier: Apache-2.0
--
-- Shares the stick tables of rate limits among namespaces. A full table evicts its oldest entry, whatever the
-- namespace. So a namespace may add only SHARE entries in the period that entries last, and further ones go to
-- the table NAME-surplus. Keys include the period, so that requests cannot keep old entries alive. Rules read
--
--   txn.entry_key    the key of a client
--   txn.has_share    false if it belongs in the surplus
--
buckets = {}
local SHARE = 5000

-- The stored value or 0, and whether it is part of the share; nil without an entry.
local function look_up(c, name, key)
	local stored = c:table_gpt0(key, name) or 0
	if stored ~= 0 then
		return stored, true
	end
	stored = c:table_gpt0(key, name .. "-surplus") or 0
	if stored ~= 0 then
		return stored, false
	end
	return 0, nil
end

-- name: that of a table whose entries last period_s. The member "stored" of the result is 0 for a new client.
function buckets.find(txn, name, period_s, client)
	local period = txn.f:date() // period_s
	local key = txn.c:sha1(period .. "|" .. client)
	local stored, has_share = look_up(txn.c, name, key)
	if stored == 0 then
		stored = look_up(txn.c, name, txn.c:sha1(period - 1 .. "|" .. client))
	end
	return { name = name, period = period, key = key, stored = stored, has_share = has_share }
end

-- The variable has the number of the last entry, and each period has its own range of numbers.
local function take_share(txn, bucket)
	local variable = ("proc." .. bucket.name .. "." .. txn:get_var("txn.object"):match("/([^/]+)/")):gsub("-", "_")
	local first = bucket.period * SHARE
	local used = math.max((txn:get_var(variable) or 0) - first, 0)
	if used >= SHARE then
		return false
	end
	txn:set_var(variable, first + used + 1)
	return true
end

function buckets.place(txn, bucket)
	if bucket.has_share == nil then
		bucket.has_share = take_share(txn, bucket)
	end
	txn:set_var("txn.has_share", bucket.has_share)
	txn:set_var("txn.entry_key", bucket.key)
end

-- For annotations (config_options.c), whose rules compute the same key. txn.stored_NAME is the value for a new entry.
core.register_action("place_bucket", { "http-req" }, function(txn, name, period_s)
	local bucket = buckets.find(txn, "clients-" .. name, tonumber(period_s), txn:get_var("txn.visitor"))
	txn:set_var("txn.stored_" .. name, bucket.stored)
	buckets.place(txn, bucket)
end, 2)
