package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Location is the failure domain of a node. Either name may be empty. Zones of different regions are distinct, even if
// they have the same name.
type Location struct{ Region, Zone string }

// String returns the names of the region and the zone, separated by a slash if both are set.
func (l Location) String() string {
	if l.Region == "" || l.Zone == "" {
		return l.Region + l.Zone
	}
	return l.Region + "/" + l.Zone
}

// sameRegion is the affinity of two zones of one region. It is so high that no number of shared zones outweighs it.
const sameRegion = 1 << 10

// zoneWeight is the number of shared hosts that would outweigh one shared zone.
const zoneWeight = 1 << 8

// Affinity measures how close two locations are: zero for different regions, and highest for the same zone. A group of
// nodes is best spread if the sum of its affinities is lowest.
func (l Location) Affinity(other Location) int {
	switch {
	case l.Region != other.Region:
		return 0
	case l.Zone != other.Zone:
		return sameRegion
	default:
		return sameRegion + 1
	}
}

// AppendLocation appends the encoding of l.
func AppendLocation(buf []byte, l Location) []byte {
	return codec.AppendString(codec.AppendString(buf, l.Region), l.Zone)
}

// ReadLocation decodes the output of AppendLocation.
func ReadLocation(r *codec.Reader) Location { return Location{Region: r.String(), Zone: r.String()} }

// HasLocations reports whether any member has a zone or a region.
func (c *Configuration) HasLocations() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Location != Location{} })
}

// Locate is the log entry in which a member reports its location and host. It moves no data.
type Locate struct {
	Life     IncarnationID
	Location Location
	Host     string
}

func (e Locate) apply(c *pendingConfig) Outcome {
	i := c.MemberOf(e.Life)
	isNew := i >= 0 && (c.Members[i].Location != e.Location || c.Members[i].Host != e.Host)
	canAllDecode := c.Enables(release.Locations) && (e.Host == "" || c.Enables(release.Hosts))
	if !isNew || !canAllDecode {
		return Outcome{}
	}
	c.Members[i].Location = e.Location
	c.Members[i].Host = e.Host
	c.startEpoch()
	return Outcome{Result: Done}
}

// spreadShards changes the shards that were chosen for members, unless each region, zone and host is already divided
// evenly among the count shards. members and homes are parallel, and start with the up members that are reachable.
// The numbers of these per shard still differ by at most one.
func spreadShards(members []Member, homes []shard.ID, up, count int) {
	locations := make([]Location, len(members))
	for i := range members {
		locations[i] = members[i].Location
	}
	spreadOverZones(locations, homes, up, count)
	spreadOverHosts(members, homes, up)
}

// spreadOverZones is the part of spreadShards that divides the zones and regions.
func spreadOverZones(locations []Location, homes []shard.ID, up, count int) {
	isUneven := func(l Location) bool {
		zones, regions := countByShard(locations, homes, l, count)
		return slices.Max(zones) > slices.Min(zones)+1 || slices.Max(regions) > slices.Min(regions)+1
	}
	if len(slices.Compact(slices.Clone(locations))) < 2 || !slices.ContainsFunc(locations, isUneven) {
		return
	}
	if dealShards(locations, homes, up, count) {
		return
	}
	dealShards(locations[:up], homes, up, count)
	for i := up; i < len(homes); i++ {
		zones, regions := countByShard(locations[:i], homes[:i], locations[i], count)
		for id := range count {
			if home := homes[i] - 1; cmp.Or(zones[id]-zones[home], regions[id]-regions[home]) < 0 {
				homes[i] = shard.ID(id + 1)
			}
		}
	}
}

// dealShards deals the members to the shards in the order of their locations, which divides every zone and every region
// evenly. It reports whether the first up members are divided evenly as well, and moves them only in that case.
func dealShards(locations []Location, homes []shard.ID, up, count int) bool {
	places := make(map[Location][]shard.ID)
	reachable := make([]int, count)
	sorted := slices.SortedFunc(slices.Values(locations), func(a, b Location) int {
		return cmp.Or(strings.Compare(a.Region, b.Region), strings.Compare(a.Zone, b.Zone))
	})
	for i, l := range sorted {
		places[l] = append(places[l], shard.ID(i%count+1))
		reachable[i%count]++
	}
	for i, l := range locations[up:] {
		home := slices.MaxFunc(places[l], func(a, b shard.ID) int { return reachable[a-1] - reachable[b-1] })
		at := slices.Index(places[l], home)
		homes[up+i] = home
		places[l] = slices.Delete(places[l], at, at+1)
		reachable[home-1]--
	}
	if slices.Max(reachable) > slices.Min(reachable)+1 {
		return false
	}
	var moving []int
	for i, l := range locations[:up] {
		if at := slices.Index(places[l], homes[i]); at >= 0 {
			places[l] = slices.Delete(places[l], at, at+1)
		} else {
			moving = append(moving, i)
		}
	}
	for _, i := range moving {
		l := locations[i]
		homes[i] = places[l][0]
		places[l] = places[l][1:]
	}
	return true
}

// countByShard returns how many members of the zone and of the region of l each shard has. Shard 1 has index 0.
func countByShard(locations []Location, homes []shard.ID, l Location, count int) (zones, regions []int) {
	zones, regions = make([]int, count), make([]int, count)
	for i, other := range locations {
		if other == l {
			zones[homes[i]-1]++
		}
		if other.Region == l.Region {
			regions[homes[i]-1]++
		}
	}
	return zones, regions
}
