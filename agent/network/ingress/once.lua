-- SPDX-License-Identifier: Apache-2.0
--
-- Answers 502 when a request ends without any response. If a pod closes its connection, HAProxy may close
-- the client's connection silently or send REFUSED_STREAM, and clients then repeat even a POST. No directive
-- turns that off (abort_keep_alive in http_ana.c). A rule of the backend sets txn.answered.
--
once = { id = "once", flags = filter.FLT_CFG_FL_HTX }
once.__index = once

function once.new()
	return setmetatable({}, once)
end

-- HAProxy turns an error on the response channel into its own 502, and then calls this function again.
function once.end_analyze(_, txn, channel)
	if not channel:is_resp() or txn:get_var("txn.answered") then
		return filter.CONTINUE
	end
	txn:set_var("txn.answered", true)
	return filter.ERROR
end

core.register_filter("once", once, function(class)
	return class
end)
