-- SPDX-License-Identifier: Apache-2.0
--
-- Whether the pods of a namespace could reach a server. agent/network/policy/policy_access.h describes the map.
--
targets = {}

local map = Map.new("targets.map", Map._beg)

local bits = {}
for n = 0, 15 do
	bits[("%x"):format(n)] = ("%d%d%d%d"):format(n >> 3, n >> 2 & 1, n >> 1 & 1, n & 1)
end

local function expand_groups(text)
	return (text:gsub("(%x+):?", function(group) return ("0"):rep(4 - #group) .. group end))
end

-- An IP address as 8 or 32 hexadecimal digits; nil for any other text.
function targets.parse_address(text)
	text = (text or ""):lower()
	local a, b, c, d = text:gsub("^::ffff:", ""):match("^(%d%d?%d?)%.(%d%d?%d?)%.(%d%d?%d?)%.(%d%d?%d?)$")
	if a then
		local digits = ("%02x%02x%02x%02x"):format(tonumber(a), tonumber(b), tonumber(c), tonumber(d))
		return #digits == 8 and digits or nil
	end
	if #text > 39 or not text:find(":") then
		return nil
	end
	local digits = expand_groups(text)
	local head, tail = text:match("^(.-)::(.*)$")
	if head then
		head, tail = expand_groups(head), expand_groups(tail)
		digits = head .. ("0"):rep(32 - #head - #tail) .. tail
	end
	if #digits ~= 32 or digits:find("%X") then
		return nil
	end
	return (digits:gsub("^00000000000000000000ffff", ""))
end

local function has_port(ports, port)
	for first, last in (ports or ""):gmatch("(%d+)-(%d+)") do
		if port >= tonumber(first) and port <= tonumber(last) then
			return true
		end
	end
	return false
end

function targets.allows(namespace, ip, port)
	if map:lookup("!open") then
		return true
	end
	local digits = targets.parse_address(ip)
	if not digits then
		return false
	end
	local key = (#digits == 8 and "|4" or "|6") .. digits:gsub(".", bits)
	local ports = map:lookup(namespace .. key)
	if ports == "*" then
		ports = map:lookup("*" .. key)
	end
	return has_port(ports, tonumber(port))
end

-- Returns only if it is allowed.
function targets.check(r, namespace, ip, port)
	if not targets.allows(namespace, ip, port) then
		request.refuse(r, 503, "the authentication server has no endpoint that NetworkPolicies let the route reach")
	end
end
