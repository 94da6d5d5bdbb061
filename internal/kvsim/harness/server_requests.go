package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// receiveRequest handles a client's request.
func (s *Server) receiveRequest(now netsim.Clock, from netsim.NodeID, request *shell.Request, out *shell.Outbox) {
	c := s.Run.recordDelivery(s, from, request)
	if c == nil {
		return
	}
	s.Run.Outbox = out
	if request.Until != 0 && now.Wall > request.Until {
		s.send(&shell.Response{Response: core.Response{ID: request.ID, Status: wire.StatusRefused, Reason: "the deadline has passed"}}, out)
		return
	}
	if request.Op == wire.OpReshard && !s.Run.admitReshard() {
		s.send(&shell.Response{Response: core.Response{ID: request.ID, Status: wire.StatusRefused, Reason: "volumes are missing"}}, out)
		return
	}
	s.Run.CheckRules(AtRequest, s.observationOf(c))
	waiting := s.Machine.WaitingRequestCount()
	if request.Op == wire.OpList {
		s.Pages.Start(now, request, out)
		s.advancePages(now, out)
	} else {
		s.step(now, core.Input{Kind: core.InputRequest, Request: request.Request}, out)
	}
	c.Waited = c.Replies == 0 && !c.Forwarded && s.Machine.WaitingRequestCount() > waiting && !s.Machine.IsRequestLoading(request.ID)
	c.Delayed = c.Replies == 0
	if c.Delayed {
		s.Waits.addRequest(c)
		out.DiskFull() // marks a full-disk fault as having had an effect, which digests include
		s.Run.CheckRules(AtWait, s.observationOf(c))
	}
	if RunState[earlyCancels](s.Run).requests[request.ID] {
		s.receiveCancel(now, request.ID, out)
	}
}

// observationOf returns the observation of a request at the server.
func (s *Server) observationOf(c *Call) Observation {
	return Observation{Server: s, Call: c, Number: int32(c.ID) - 1}
}

// earlyCancels holds the requests whose disconnect has overtaken them; see Case.OrdersCancels.
type earlyCancels struct{ requests map[core.RequestID]bool }

// receiveCancel handles a client's disconnect.
func (s *Server) receiveCancel(now netsim.Clock, id core.RequestID, out *shell.Outbox) {
	c := s.Run.CallOf(id)
	if c == nil || !c.Delivered {
		SetMapEntry(&RunState[earlyCancels](s.Run).requests, id, s.Run.OrdersCancels)
		return
	}
	c.hungUp = s.Run.OrdersCancels
	if c.Server != s.Index || c.Replies > 0 {
		return
	}
	s.Waits.Open = slices.DeleteFunc(s.Waits.Open, func(request WaitingRequest) bool { return request.Call == c })
	if c.Request.Op == wire.OpList {
		s.Pages.Cancel(now, id, out)
		return
	}
	s.step(now, core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}}, out)
}

// send sends a response to its client.
func (s *Server) send(response *shell.Response, out *shell.Outbox) {
	c := s.Run.CallOf(response.ID)
	c.Replies++
	out.Send(c.client, shell.Packet{Response: response}, netsim.Position(response.After))
}

// sendResponse sends a response of the machine to its client.
func (s *Server) sendResponse(response *core.Response, outbox *shell.Outbox) {
	r, c := s.Run, s.Run.CallOf(response.ID)
	s.attachTombstone(c, response)
	if !r.CheckRules(AtReply, Observation{Server: s, Response: response, Call: c, Number: int32(response.ID) - 1}) || c == nil {
		return
	}
	if w := r.Known.LookupWrite(response.Dot); w != nil {
		w.Told = true
	}
	kept := &shell.Response{Response: *response}
	kept.Token = r.buffers.arena.clone(response.Token)
	s.send(kept, outbox)
}
